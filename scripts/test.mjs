// `npm test`: everything that must hold, from a fresh clone on, with few rounds of each; ten minutes on two processors.
// `npm run test:all`: the same specs with all their rounds, and whether they notice what is wrong; an hour.
// `-- --node 24` runs either on another version of Node; `-- <path>` narrows the specs, not the checks.
import './support/node-version.mjs';
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { build } from './support/build.mjs';
import { install } from './support/install.mjs';
import { jest } from './support/jest.mjs';
import { buildLaboratory } from './support/laboratory.mjs';
import { onNode } from './support/other-node.mjs';
import { main, Trouble } from './support/run.mjs';
import { program, runSteps, timesOf, tool } from './support/steps.mjs';
import { readTestOptions } from './support/test-options.mjs';
import { verdict } from './support/verdict.mjs';

const INSTALL = {
  name: 'install',
  body: async () => ((await install({ tools: true, toolchain: true })) ? '' : '(up to date)'),
};
const BUILD = {
  name: 'build',
  async body(signal) {
    const isNew = await build({ signal });
    await buildLaboratory({ signal });
    return isNew ? '' : '(up to date)';
  },
};
/** None of them needs what is built. */
const CHECKS = [
  tool('lint and types', 'oxlint/bin/oxlint'),
  tool('format', 'oxfmt/bin/oxfmt', '--check', '.'),
  tool('imports', 'dependency-cruiser/bin/dependency-cruise.mjs', 'lib', 'sample-app'),
];
/** Whether the specs see what is wrong. */
const MUTANTS = program('mutants', 'scripts/mutants.mjs');

/** So many spec files at a time, wherever it runs: they start servers and processes of their own, and wait a lot. */
const WORKERS = 4;
/** With all their rounds, each of these specs keeps all processors busy: several at once make each other repeat what came too late. */
const CROWDED = [
  { name: 'faults', folder: 'test/faults/harness' },
  { name: 'samples', folder: 'test/e2e' },
];

/**
 * Only the whole run has these specs. The first one installs old drivers from npm. The second one looks after a program that other specs
 * run. The third one has several accidents in one sale; the quick run has each of them by itself. The fourth one needs MySQL, which
 * Debian does not have.
 */
const LEFT_TO_ALL = [
  'test/package/old-drivers.spec.ts',
  'test/package/released/old-program.spec.ts',
  'test/e2e/flash-sale-under-faults.spec.ts',
  'test/integration/backends/sql/mysql-8.spec.ts',
];

const except = (paths) => `--testPathIgnorePatterns=/(${paths.join('|')})`;

/** @returns Jest's exit code and results, and one line for each round that test/support/timing/retry-on-stall.ts retried */
async function specs({ all, jestArgs, workers }) {
  const folder = mkdtempSync(join(tmpdir(), 'nestjs-locked-jest-'));
  const results = join(folder, 'results.json');
  const retryLog = join(folder, 'retries.log');
  const reporter = fileURLToPath(new URL('./support/progress.reporter.mjs', import.meta.url));
  const own = [`--maxWorkers=${workers}`, `--reporters=${reporter}`, '--json', `--outputFile=${results}`];
  const env = { ...process.env, LOCKED_ALL_ROUNDS: all ? '1' : '', LOCKED_RETRY_LOG: retryLog };
  try {
    const { code } = await jest([...own, ...jestArgs], { stdio: ['ignore', 'inherit', 'inherit'], env });
    const retries = existsSync(retryLog) ? readFileSync(retryLog, 'utf8').trimEnd().split('\n') : [];
    return { code, retries, results: existsSync(results) ? JSON.parse(readFileSync(results, 'utf8')) : undefined };
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

await main(async () => {
  const { node, rest, ...options } = readTestOptions(process.argv.slice(2));
  if (node !== undefined) return await onNode(node, ['scripts/test.mjs', ...rest]);

  const isNarrowed = options.jestArgs.length > 0;
  const isWhole = options.all && !isNarrowed;
  const runs = [];
  let outcome = { lines: ['0 passed, 1 failed'], exitCode: 1 };
  const specsStep = (name, jestArgs, workers) => ({
    name,
    async body() {
      const run = await specs({ ...options, jestArgs, workers });
      runs.push(run);
      outcome = verdict(runs, options);
      // The other specs are to be seen as well.
      if (runs.length < specsSteps.length) return run.code === 0 ? '' : 'with failures, see ✗ above';
      if (outcome.exitCode !== 0)
        throw new Trouble('Not all specs passed; those with ✗ above say why.', outcome.exitCode);
      return '';
    },
  });
  const quickArgs = isNarrowed ? options.jestArgs : [except(LEFT_TO_ALL)];
  const specsSteps = isWhole
    ? [
        ...CROWDED.map(({ name, folder }) => specsStep(name, [folder], 1)),
        specsStep('specs', [except(CROWDED.map(({ folder }) => `${folder}/`))], WORKERS),
      ]
    : [specsStep('specs', quickArgs, WORKERS)];
  const testing = [...(isWhole ? [MUTANTS] : []), ...specsSteps];
  const steps = [INSTALL, BUILD, ...CHECKS, ...testing];
  try {
    await runSteps([INSTALL]);
    await runSteps([BUILD, ...CHECKS], 2);
    await runSteps(testing);
  } catch (error) {
    console.log(error.message);
    outcome.exitCode = error.exitCode ?? 1;
  }
  console.log(`Node ${process.version}: ${timesOf(steps)}`);
  if (!isWhole && !isNarrowed) console.log(`Left to npm run test:all: ${LEFT_TO_ALL.join(', ')}`);
  console.log(outcome.lines.join('\n'));
  return outcome.exitCode;
});
