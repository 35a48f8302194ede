// `npm run mutants`: applies each patch in test/mutation/patches, one at a time, and checks that its test fails.
// `npm run mutants -- R01 R07` runs only those. `--types` type-checks the patches first, which takes a minute for all.
import { parseArgs } from 'node:util';
import Table from 'cli-table3';
import type { JestResults } from './support/jest-run.ts';
import {
  type Evaluation,
  evaluateMutant,
  findMatchingTests,
  type Mutant,
  readMutants,
  toRegExpSource,
} from './support/mutants.ts';
import { ScratchCopy } from './support/scratch-copy.ts';
import { main, ScriptError } from './support/script.ts';
import { stage } from './support/stage.ts';

interface Verdict extends Evaluation {
  readonly mutant: Mutant;
}

/** The number of mutants to run in parallel. Each spends most of its time loading Jest, which uses one core. */
const CONCURRENCY = 2;

function selectMutants(ids: string[]): Mutant[] {
  const all = readMutants();
  const unknown = ids.filter((id) => !all.some((mutant) => mutant.id === id));
  if (unknown.length > 0)
    throw new ScriptError(`There is no mutant ${unknown.join(', ')}. See test/mutation/patches/README.md.`, 2);
  return ids.length === 0 ? all : all.filter(({ id }) => ids.includes(id));
}

const hasPassed = (results: JestResults, mutant: Mutant) => {
  const tests = findMatchingTests(results, mutant);
  return tests.length > 0 && tests.every(({ status }) => status === 'passed');
};

/**
 * Checks that each mutant's test passes on the unpatched code; otherwise its failure would prove nothing. A test that
 * fails in the parallel run is retried alone.
 */
async function checkBaseline(mutants: Mutant[], copy: ScratchCopy): Promise<string> {
  const specs = [...new Set(mutants.map(({ spec }) => spec))];
  const names = mutants.map(({ pattern }) => toRegExpSource(pattern)).join('|');
  const results = await copy.runJest([...specs, '-t', names, '--runTestsByPath', `--maxWorkers=${CONCURRENCY}`]);
  const failed = mutants.filter((mutant) => !hasPassed(results, mutant));
  for (const mutant of failed) {
    if (hasPassed(await copy.runJest(getSoloArgs(mutant)), mutant)) continue;
    throw new ScriptError(
      `${mutant.spec} -t ${mutant.pattern} must pass without its mutant, but it failed or did not run.`,
    );
  }
  return `${mutants.length} tests${failed.length > 0 ? `, of which ${failed.length} passed only when retried alone` : ''}`;
}

const getSoloArgs = ({ spec, pattern }: Mutant) => [
  spec,
  '-t',
  toRegExpSource(pattern),
  '--runTestsByPath',
  '--runInBand',
  '--forceExit',
];

/** Runs one mutant as a stage and returns its verdict. A surviving mutant does not stop the others. */
async function runMutant(mutant: Mutant, copy: ScratchCopy): Promise<Verdict> {
  let verdict: Evaluation = { isKilled: false, reason: 'interrupted' };
  const body = async () => {
    verdict = await copy.withPatch(mutant.patch, async () =>
      evaluateMutant(await copy.runJest(getSoloArgs(mutant)), mutant),
    );
    if (!verdict.isKilled) throw new ScriptError(verdict.reason);
    return verdict.reason;
  };
  await stage(mutant.name, body).catch((error: unknown) => {
    if (!(error instanceof ScriptError)) throw error;
    verdict = { isKilled: false, reason: error.message };
  });
  return { mutant, ...verdict };
}

/**
 * Runs the mutants in parallel, one per copy. Returns the verdicts of those that finished before `stop` was aborted.
 */
async function runMutants(mutants: Mutant[], copies: ScratchCopy[], stop: AbortSignal): Promise<Verdict[]> {
  const queue = [...mutants];
  const verdicts: Verdict[] = [];
  const runQueue = async (copy: ScratchCopy) => {
    for (let mutant = queue.shift(); mutant; mutant = queue.shift()) {
      const verdict = await runMutant(mutant, copy);
      if (stop.aborted) return;
      verdicts.push(verdict);
    }
  };
  await Promise.all(copies.map(runQueue));
  return mutants.flatMap((mutant) => verdicts.filter((verdict) => verdict.mutant === mutant));
}

function report(verdicts: Verdict[]): number {
  const table = new Table({ head: ['mutant', 'killed by', ''], style: { head: [], border: [] } });
  for (const { mutant, isKilled, reason } of verdicts) {
    table.push([
      mutant.name,
      `${mutant.spec}\n${mutant.pattern}`,
      isKilled ? `killed: ${reason}` : `SURVIVED: ${reason}`,
    ]);
  }
  const survived = verdicts.filter(({ isKilled }) => !isKilled).length;
  console.log(`${table.toString()}\n${verdicts.length - survived} killed, ${survived} survived`);
  return survived === 0 ? 0 : 1;
}

await main(async () => {
  const { positionals, values } = parseArgs({ allowPositionals: true, options: { types: { type: 'boolean' } } });
  const mutants = selectMutants(positionals);
  const copies: ScratchCopy[] = [];
  const interrupted = new AbortController();
  for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => interrupted.abort());
  try {
    const copy = async () => {
      while (copies.length < Math.min(CONCURRENCY, mutants.length)) copies.push(await ScratchCopy.create());
    };
    await stage('copy', copy);
    const [first] = copies;
    if (!first) throw new ScriptError('There are no mutants.');
    if (values.types) await stage('types', () => first.checkTypes(mutants.map(({ patch }) => patch)));
    await stage('tests without mutants', () => checkBaseline(mutants, first));
    const exitCode = report(await runMutants(mutants, copies, interrupted.signal));
    return interrupted.signal.aborted ? 130 : exitCode;
  } finally {
    for (const copy of copies) copy.remove();
  }
});
