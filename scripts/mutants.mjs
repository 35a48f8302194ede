// `npm run mutants`: breaks the code in every way of test/mutation/patches, one at a time, and sees the specs turn red.
// `npm run mutants -- R01 R07` runs some; `--types` asks the compiler about them first, a minute for all.
import { parseArgs } from 'node:util';
import Table from 'cli-table3';
import { asRegExp, judge, readMutants, testsOf } from './support/mutants.mjs';
import { ScratchCopy } from './support/scratch-copy.mjs';
import { main, ScriptError } from './support/script.mjs';
import { stage } from './support/stage.mjs';

/** Most of a mutant's time Jest is being loaded, on one core. */
const LANES = 2;

function chosen(ids) {
  const all = readMutants();
  const unknown = ids.filter((id) => !all.some((mutant) => mutant.id === id));
  if (unknown.length > 0)
    throw new ScriptError(`There is no mutant ${unknown.join(', ')}. See test/mutation/patches/README.md.`, 2);
  return ids.length === 0 ? all : all.filter(({ id }) => ids.includes(id));
}

const isGreen = (results, mutant) => {
  const tests = testsOf(results, mutant);
  return tests.length > 0 && tests.every(({ status }) => status === 'passed');
};

/** A killer that is red without its mutant proves nothing. One that is red in the crowd is asked once more, alone. */
async function greenWithout(mutants, copy) {
  const specs = [...new Set(mutants.map(({ spec }) => spec))];
  const names = mutants.map(({ pattern }) => asRegExp(pattern)).join('|');
  const results = await copy.specs([...specs, '-t', names, '--runTestsByPath', `--maxWorkers=${LANES}`]);
  const doubtful = mutants.filter((mutant) => !isGreen(results, mutant));
  for (const mutant of doubtful) {
    if (isGreen(await copy.specs(alone(mutant)), mutant)) continue;
    throw new ScriptError(`Without its mutant, ${mutant.spec} -t ${mutant.pattern} must be green, and is not.`);
  }
  return `${mutants.length} killers${doubtful.length > 0 ? `, ${doubtful.length} of them only alone` : ''}`;
}

const alone = ({ spec, pattern }) => [spec, '-t', asRegExp(pattern), '--runTestsByPath', '--runInBand', '--forceExit'];

/** One line while it runs, one when it has ended; a survivor stops nobody. */
async function verdictOn(mutant, copy) {
  let verdict = { isKilled: false, why: 'interrupted' };
  const body = async () => {
    verdict = await copy.patched(mutant.patch, async () => judge(await copy.specs(alone(mutant)), mutant));
    if (!verdict.isKilled) throw new ScriptError(verdict.why);
    return verdict.why;
  };
  await stage(mutant.name, body).catch((error) => {
    if (!(error instanceof ScriptError)) throw error;
    verdict = { isKilled: false, why: error.message };
  });
  return { mutant, ...verdict };
}

/** @returns verdicts on those that had their turn before `stop` */
async function verdictsOn(mutants, copies, stop) {
  const waiting = [...mutants];
  const verdicts = [];
  const lane = async (copy) => {
    while (waiting.length > 0) {
      const verdict = await verdictOn(waiting.shift(), copy);
      if (stop.aborted) return;
      verdicts.push(verdict);
    }
  };
  await Promise.all(copies.map(lane));
  return mutants.flatMap((mutant) => verdicts.filter((verdict) => verdict.mutant === mutant));
}

function report(verdicts) {
  const table = new Table({ head: ['mutant', 'killed by', ''], style: { head: [], border: [] } });
  for (const { mutant, isKilled, why } of verdicts) {
    table.push([mutant.name, `${mutant.spec}\n${mutant.pattern}`, isKilled ? `killed: ${why}` : `SURVIVED: ${why}`]);
  }
  const survived = verdicts.filter(({ isKilled }) => !isKilled).length;
  console.log(`${table}\n${verdicts.length - survived} killed, ${survived} survived`);
  return survived === 0 ? 0 : 1;
}

await main(async () => {
  const { positionals, values } = parseArgs({ allowPositionals: true, options: { types: { type: 'boolean' } } });
  const mutants = chosen(positionals);
  const copies = [];
  const interrupted = new AbortController();
  for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => interrupted.abort());
  try {
    const copy = async () => {
      while (copies.length < Math.min(LANES, mutants.length)) copies.push(await ScratchCopy.make());
    };
    await stage('copy', copy);
    if (values.types) await stage('types', () => copies[0].checkTypes(mutants.map(({ patch }) => patch)));
    await stage('green without mutants', () => greenWithout(mutants, copies[0]));
    const exitCode = report(await verdictsOn(mutants, copies, interrupted.signal));
    return interrupted.signal.aborted ? 130 : exitCode;
  } finally {
    for (const copy of copies) copy.remove();
  }
});
