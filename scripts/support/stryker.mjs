const NOTICED = ['Killed', 'Timeout'];
const UNNOTICED = ['Survived', 'NoCoverage'];

/** The mutation score of each top-level folder of `lib`, from Stryker's JSON report. Mutants that could not run do not count. */
export function scores({ files }) {
  const folders = {};
  for (const [file, { mutants }] of Object.entries(files))
    (folders[file.split('/', 2).join('/')] ??= []).push(...mutants);
  return Object.entries(folders)
    .map(([folder, mutants]) => {
      const count = (statuses) => mutants.filter(({ status }) => statuses.includes(status)).length;
      const noticed = count(NOTICED);
      const all = noticed + count(UNNOTICED);
      return { folder, all, noticed, score: (100 * noticed) / all };
    })
    .filter(({ all }) => all > 0);
}
