// `npm test`, `test:slow` (--slow), `test:faults` (--faults), `test:extras` (--extras) and `test:all` (--all).
// test/projects.mjs says which specs each one runs, and test/versions.mjs which versions it can select.
// test/backends.mjs has the specs of `test:all -- --backend <name>`.
import { prepareProjects } from './requirements/prepare-projects.ts';
import { buildForTests } from './support/build.ts';
import { findSelectedProjects, type JestRun, runJest } from './support/jest-run.ts';
import { testInCopy, testSeparately } from './support/other-versions.ts';
import type { ProjectName } from './support/projects.ts';
import { Report } from './support/report.ts';
import { run } from './support/run.ts';
import { main, ScriptError } from './support/script.ts';
import { stage } from './support/stage.ts';
import {
  planJestRuns,
  readTestOptions,
  selectProjects,
  separatesSelectedSpecs,
  splitIntoParts,
  type TestOptions,
} from './support/test-options.ts';
import { evaluateRun } from './support/verdict.ts';
import { findUninstalled, listTested, selectVersions, VERSION_NAMES } from './support/versions.ts';

interface Part extends TestOptions {
  readonly projects: ProjectName[];
  /** The lines of the summary about the specs that are left out. */
  readonly notes: string[];
}

/** Returns what to run here. Only a plain `npm test` may leave any out. */
async function prepare(options: TestOptions, env: NodeJS.ProcessEnv): Promise<Part> {
  const projects = selectProjects(options);
  if (separatesSelectedSpecs(options)) {
    return { ...options, projects: await findSelectedProjects(options.jestArgs, projects), notes: [] };
  }
  // Jest's global setup knows which of the projects the user's selection leaves.
  if (options.selectsSpecs) return { ...options, projects, notes: [] };
  const isPlain = options.command === 'test' && options.project === undefined && options.selection === '';
  const mayOmit = isPlain && !process.env.LOCKED_REQUIRE_SERVERS;
  let prepared = { omitArgs: [] as string[], notes: [] as string[] };
  await stage('requirements', async () => {
    prepared = await prepareProjects(projects, { ...process.env, ...env }, { mayOmit });
  });
  await stage('build', async () => ((await buildForTests()) ? '' : '(up to date)'));
  return { ...options, projects, jestArgs: [...options.jestArgs, ...prepared.omitArgs], notes: prepared.notes };
}

async function runScript(script: string): Promise<void> {
  if ((await run(process.execPath, [script])) !== 0) throw new ScriptError(`${script} failed, see above.`);
}

/** A failed run does not stop the next one, unless Jest was interrupted. Returns false in that case. */
async function runSpecs(options: Part, env: NodeJS.ProcessEnv, report: Report): Promise<boolean> {
  for (const { name, args, projects: selected } of planJestRuns(options.projects, options)) {
    let jest: JestRun | undefined;
    await stage(name, async () => {
      jest = await runJest(args, { ...env, LOCKED_PROJECTS: selected.join(',') });
      const outcome = evaluateRun(jest, options);
      const specs = jest.results?.testResults.map((spec) => spec.name) ?? [];
      report.add({ ...outcome, versions: listTested(selectVersions(options.selection), specs) });
      if (outcome.problems.length > 0) throw new ScriptError('Specs failed.');
    }).catch((error: unknown) => {
      if (!jest) throw error;
    });
    if (!jest?.results) return false;
  }
  return true;
}

/** Returns false if Jest was interrupted. */
async function runParts(parts: Part[], env: NodeJS.ProcessEnv, report: Report): Promise<boolean> {
  for (const [index, part] of parts.entries()) {
    if (parts.length > 1) console.log(`Part ${index + 1} of ${parts.length}:`, ...part.projects, ...part.jestArgs);
    if (!(await runSpecs(part, env, report))) return false;
  }
  return true;
}

await main(async () => {
  const args = process.argv.slice(2);
  const options = readTestOptions(args);
  const selected = selectVersions(options.selection);
  const uninstalled = findUninstalled(selected);
  if (uninstalled !== undefined) return await testInCopy(uninstalled, args);

  const report = new Report();
  const isFullRun = options.command === 'test:all';
  const env = { LOCKED_ALL_ROUNDS: isFullRun ? '1' : '', LOCKED_WITH: options.selection };
  const parts: Part[] = [];
  for (const part of splitIntoParts(options)) parts.push(await prepare(part, env));
  const runsEverything =
    isFullRun && options.selection === 'all' && parts.every((part) => part.project === undefined && !part.selectsSpecs);
  if (runsEverything) {
    await report.attempt('check', () => runScript('scripts/check.ts'));
    await report.attempt('mutants', () => runScript('scripts/mutants.ts'));
  }
  const hasFinished = await runParts(parts, env, report);
  if (runsEverything && hasFinished) {
    for (const name of VERSION_NAMES.filter((version) => !selected.includes(version))) {
      for (const outcome of await testSeparately(name)) report.add(outcome);
    }
  }
  return report.finish(parts.flatMap(({ notes }) => notes));
});
