const DETECTED = ['Killed', 'Timeout'];
const UNDETECTED = ['Survived', 'NoCoverage'];

/**
 * The mutation score of each top-level folder of `lib`, from Stryker's JSON report. Mutants that could not run do not
 * count.
 */
export function computeScores({ files }) {
  const folders = {};
  for (const [file, { mutants }] of Object.entries(files))
    (folders[file.split('/', 2).join('/')] ??= []).push(...mutants);
  return Object.entries(folders)
    .map(([folder, mutants]) => {
      const count = (statuses) => mutants.filter(({ status }) => statuses.includes(status)).length;
      const detected = count(DETECTED);
      const all = detected + count(UNDETECTED);
      return { folder, all, detected, score: (100 * detected) / all };
    })
    .filter(({ all }) => all > 0);
}
