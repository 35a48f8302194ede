// `npm test`, `test:slow` (--slow), `test:faults` (--faults), `test:extras` (--extras) and `test:all` (--all).
// CONTRIBUTING.md describes each one. newest.mjs runs this script with --newest in its copy.
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import pMap from 'p-map';
import { provide } from './requirements/provide.mjs';
import { findRequirements } from './requirements/rules.mjs';
import { buildForTests } from './support/build.mjs';
import { installBetterSqlite3 } from './support/install.mjs';
import { withInstallLock } from './support/install-lock.mjs';
import { runOnNode } from './support/other-node.mjs';
import { capture, run } from './support/run.mjs';
import { main, ROOT, ScriptError } from './support/script.mjs';
import { seconds, stage, stageDurations } from './support/stage.mjs';
import { ENVIRONMENTS, ONLY_PRISMA } from './support/suites.mjs';
import { readTestOptions, selectStages } from './support/test-options.mjs';
import { failure, evaluateRun, verdict } from './support/verdict.mjs';

const CHECKS = {
  'lint and types': ['oxlint'],
  format: ['oxfmt', '--check', '.'],
  imports: ['depcruise', 'lib', 'sample-app'],
  'unused code': ['knip', '--no-progress'],
  'public API': ['node', 'scripts/api.mjs'],
};

async function runJest(args, env) {
  const folder = mkdtempSync(join(tmpdir(), 'nestjs-locked-jest-'));
  const [resultFile, retryLog] = [join(folder, 'results.json'), join(folder, 'retries.log')];
  try {
    const options = { env: { ...env, LOCKED_RETRY_LOG: retryLog }, stdio: ['ignore', 'inherit', 1] };
    const code = await run('jest', [...args, '--json', `--outputFile=${resultFile}`], options);
    const retries = existsSync(retryLog) ? readFileSync(retryLog, 'utf8').trimEnd().split('\n') : [];
    const results = existsSync(resultFile) ? JSON.parse(readFileSync(resultFile, 'utf8')) : undefined;
    return { code, retries, results };
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

/** Installs what the specs of all stages need, so that a missing program stops the command before its first stage. */
async function installRequirements(jestRuns, env) {
  const list = async ({ args }) => JSON.parse(await capture('jest', [...args, '--listTests', '--json']));
  const specs = await pMap(jestRuns, list, { concurrency: 2 });
  const requirements = findRequirements(specs.flat(), { ...process.env, ...env });
  await provide(requirements);
  return `(${requirements.map(({ name }) => name).join(', ') || 'none'})`;
}

async function runMutants() {
  if ((await run(process.execPath, ['scripts/mutants.mjs'])) !== 0) throw new ScriptError('The mutants failed.');
}

function printSlowest({ testResults }) {
  const files = testResults.map(({ name, startTime, endTime }) => ({ name, ms: endTime - startTime }));
  console.log('Slowest spec files:');
  for (const { name, ms } of files.sort((a, b) => b.ms - a.ms).slice(0, 10)) {
    console.log(`${seconds(ms).padStart(10)}  ${relative(ROOT, name)}`);
  }
}

/** Runs the stages. A failed stage does not stop the later ones, unless they depend on it or Jest was interrupted. */
async function runStages(stages, { suite, jestArgs, filtersByName }) {
  const outcomes = [];
  const attempt = async (name, body) => {
    try {
      await stage(name, body);
      return true;
    } catch (error) {
      console.log(error instanceof ScriptError ? error.message : error);
      outcomes.push(failure(`✗ ${name}`));
      return false;
    }
  };
  const env = { LOCKED_ALL_ROUNDS: '', ...ENVIRONMENTS[suite] };
  const has = (wanted) => stages.some(({ name }) => name === wanted);
  const jestRuns = stages.filter(({ args }) => args);

  if (jestRuns.length > 0) await stage('requirements', () => installRequirements(jestRuns, env));
  // For specs that the user selects, Jest's global setup decides whether to build.
  if (has('checks') || (jestRuns.length > 0 && jestArgs.length === 0)) {
    if (!(await attempt('build', async () => ((await buildForTests()) ? '' : '(up to date)')))) return outcomes;
  }
  if (has('checks')) {
    const check = ([name, [command, ...args]]) => attempt(name, async () => void (await capture(command, args)));
    await pMap(Object.entries(CHECKS), check, { concurrency: 2 });
  }
  if (has('mutants')) await attempt('mutants', runMutants);
  if (suite === 'all' && jestRuns.length > 0) {
    const install = async () => void Object.assign(env, await withInstallLock('better-sqlite3', installBetterSqlite3));
    if (!(await attempt('better-sqlite3', install))) return outcomes;
  }
  for (const { name, args } of jestRuns) {
    let jest;
    await stage(name, async () => {
      jest = await runJest(args, env);
      if (jest.results) printSlowest(jest.results);
      outcomes.push(evaluateRun(jest, { filtersByName: filtersByName || args.includes(ONLY_PRISMA) }));
      if (outcomes.at(-1).problems.length > 0) throw new ScriptError('Specs failed.');
    }).catch((error) => {
      if (!jest) throw error;
    });
    if (!jest.results) break;
  }
  return outcomes;
}

await main(async () => {
  const { node, rest, ...options } = readTestOptions(process.argv.slice(2));
  const stages = selectStages(options);
  if (node !== undefined) return await runOnNode(node, ['scripts/test.mjs', ...rest]);

  // Read by .ci/run, and hidden from the processes that this script starts.
  const { LOCKED_OUTCOME_FILE: outcomeFile } = process.env;
  delete process.env.LOCKED_OUTCOME_FILE;
  const outcomes = await runStages(stages, options);
  if (outcomeFile) writeFileSync(outcomeFile, JSON.stringify(outcomes));
  const { lines, exitCode } = verdict(outcomes);
  console.log([`Node ${process.version}: ${stageDurations()}`, ...lines].join('\n'));
  return exitCode;
});
