// `npm test`, `test:slow` (--slow), `test:faults` (--faults), `test:extras` (--extras) and `test:all` (--all).
// test/projects.mjs says which specs each one runs.
import { prepareProjects } from './requirements/prepare-projects.mjs';
import { buildForTests } from './support/build.mjs';
import { installBetterSqlite3 } from './support/install.mjs';
import { withInstallLock } from './support/install-lock.mjs';
import { runJest } from './support/jest-run.mjs';
import { runOnNode } from './support/other-node.mjs';
import { Report } from './support/report.mjs';
import { run } from './support/run.mjs';
import { main, ScriptError } from './support/script.mjs';
import { stage } from './support/stage.mjs';
import { planJestRuns, readTestOptions, selectProjects } from './support/test-options.mjs';
import { evaluateRun } from './support/verdict.mjs';

/** Returns the projects that can run here, and notes on the others. Only a plain `npm test` may leave any out. */
async function prepare(options, env) {
  const projects = selectProjects(options);
  // Jest's global setup knows which of the projects the user's selection leaves.
  if (options.selectsSpecs) return { runnable: projects, notes: [] };
  const mayOmit = options.command === 'test' && options.project === undefined && !process.env.LOCKED_REQUIRE_SERVERS;
  let prepared;
  await stage('requirements', async () => {
    prepared = await prepareProjects(projects, { ...process.env, ...env }, { mayOmit });
  });
  await stage('build', async () => ((await buildForTests()) ? '' : '(up to date)'));
  return prepared;
}

async function runScript(script) {
  if ((await run(process.execPath, [script])) !== 0) throw new ScriptError(`${script} failed, see above.`);
}

/** A failed run does not stop the next one, unless Jest was interrupted. */
async function runSpecs(projects, options, env, report) {
  for (const { name, args } of planJestRuns(projects, options)) {
    let jest;
    await stage(name, async () => {
      jest = await runJest(args, env);
      const outcome = evaluateRun(jest, options);
      report.add(outcome);
      if (outcome.problems.length > 0) throw new ScriptError('Specs failed.');
    }).catch((error) => {
      if (!jest) throw error;
    });
    if (!jest.results) return;
  }
}

await main(async () => {
  const { node, rest, ...options } = readTestOptions(process.argv.slice(2));
  if (node !== undefined) return await runOnNode(node, ['scripts/test.mjs', ...rest]);

  const report = new Report();
  const isFullRun = options.command === 'test:all';
  const env = { LOCKED_ALL_ROUNDS: isFullRun ? '1' : '' };
  if (options.command === 'test:extras') env.LOCKED_WITH_PRISMA = '1';
  const { runnable, notes } = await prepare(options, env);
  if (isFullRun) {
    const install = async () => void Object.assign(env, await withInstallLock('better-sqlite3', installBetterSqlite3));
    await stage('better-sqlite3', install);
  }
  if (isFullRun && options.project === undefined && !options.selectsSpecs) {
    await report.attempt('check', () => runScript('scripts/check.mjs'));
    await report.attempt('mutants', () => runScript('scripts/mutants.mjs'));
  }
  await runSpecs(runnable, options, env, report);
  return report.finish(notes);
});
