// `npm run mutants`: breaks the code in every way of test/mutation/patches, one at a time, and sees the specs turn red.
// `npm run mutants -- R01 R07` runs some; `--types` asks the compiler about them first, a minute for all.
import './support/node-version.mjs';
import { parseArgs } from 'node:util';
import { compile } from './support/compile-mutants.mjs';
import { install } from './support/install.mjs';
import { asRegExp, judge, readMutants, testsOf } from './support/mutants.mjs';
import { Trouble, main } from './support/run.mjs';
import { ScratchCopy } from './support/scratch-copy.mjs';
import { runSteps, runTimed } from './support/steps.mjs';

/** Most of a mutant's time Jest is being loaded, on one core. */
const LANES = 2;

function chosen(ids) {
  const all = readMutants();
  const unknown = ids.filter((id) => !all.some((mutant) => mutant.id === id));
  if (unknown.length > 0)
    throw new Trouble(`There is no mutant ${unknown.join(', ')}. See test/mutation/patches/README.md.`, 2);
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
    throw new Trouble(`Without its mutant, ${mutant.spec} -t ${mutant.pattern} must be green, and is not.`);
  }
  return `${mutants.length} killers${doubtful.length > 0 ? `, ${doubtful.length} of them only alone` : ''}`;
}

const alone = ({ spec, pattern }) => [spec, '-t', asRegExp(pattern), '--runTestsByPath', '--runInBand', '--forceExit'];

/** One line while it runs, one when it has ended; a survivor stops nobody. */
async function verdictOn(mutant, copy) {
  let verdict = { isKilled: false, why: 'interrupted' };
  const body = async () => {
    verdict = await copy.patched(mutant.patch, async () => judge(await copy.specs(alone(mutant)), mutant));
    if (!verdict.isKilled) throw new Trouble(verdict.why);
    return verdict.why;
  };
  await runTimed({ name: mutant.name, body }).catch((error) => {
    if (!(error instanceof Trouble)) throw error;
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

async function report(verdicts) {
  const { default: Table } = await import('cli-table3');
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
    await runSteps([
      { name: 'install', body: async () => ((await install({ tools: true })) ? '' : '(up to date)') },
      { name: 'copy', body: copy },
      ...(values.types ? [{ name: 'types', body: () => compile(mutants, copies[0]) }] : []),
      { name: 'green without mutants', body: () => greenWithout(mutants, copies[0]) },
    ]);
    const exitCode = await report(await verdictsOn(mutants, copies, interrupted.signal));
    return interrupted.signal.aborted ? 130 : exitCode;
  } finally {
    for (const copy of copies) copy.remove();
  }
});
