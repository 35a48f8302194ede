import { ScriptError } from './script.mjs';
import { listStages, SCOPES, SUITES } from './suites.mjs';

const USAGE = 'npm test [-- [--node <major version>] [--stage <name>] [<spec file or folder> …] [<Jest option> …]]';
const SUITE_FLAGS = ['--slow', '--faults', '--extras', '--all', '--newest'];

const setsWorkers = (arg) => /^(-w|-i|--maxWorkers|--runInBand)\b/.test(arg);
const usageError = (message) => new ScriptError(`${message}\n${USAGE}`, 2);

/** Returns the value of an option, and the other arguments. */
function takeOption(args, name) {
  const split = args.flatMap((arg) => (arg.startsWith(`${name}=`) ? [name, arg.slice(name.length + 1)] : arg));
  const at = split.indexOf(name);
  if (at !== split.lastIndexOf(name)) throw usageError(`${name} may be given only once.`);
  return at < 0 ? [undefined, args] : [split[at + 1] ?? '', split.toSpliced(at, 2)];
}

/** Separates the arguments of the test script from those for Jest. `rest` is everything except `--node`. */
export function readTestOptions(args) {
  const [node, rest] = takeOption(args, '--node');
  if (node !== undefined && !/^\d+$/.test(node)) throw usageError('--node needs a version, such as 24.');
  const [stage, others] = takeOption(rest, '--stage');
  const suite = others.find((arg) => SUITE_FLAGS.includes(arg))?.slice(2) ?? 'default';
  const jestArgs = others.filter((arg) => !SUITE_FLAGS.includes(arg));
  const filtersByName = jestArgs.some((arg) => /^(-t|--testNamePattern)\b/.test(arg));
  return { node, rest, suite, stage, filtersByName, jestArgs };
}

/** Removes the options that set the number of workers, and their values. */
function withoutWorkers(args) {
  const isValue = (index) => ['-w', '--maxWorkers'].includes(args[index - 1]);
  return args.filter((arg, index) => !setsWorkers(arg) && !isValue(index));
}

/** Jest does not accept two numbers of workers, so the user's replaces that of the stage. */
function addArguments(own, added) {
  return [...added, ...(added.some(setsWorkers) ? withoutWorkers(own) : own)];
}

/** Returns the stages that the options select. A stage that runs specs has `args` for Jest. */
export function selectStages({ suite, stage, jestArgs }) {
  const isFiltered = jestArgs.some((arg) => !arg.startsWith('--maxWorkers='));
  if (stage === undefined && isFiltered) return [{ name: 'specs', args: [...jestArgs, ...(SCOPES[suite] ?? [])] }];

  const names = listStages(suite).filter((name) => stage === undefined || name === stage);
  if (names.length === 0) throw usageError(`--stage needs one of these names: ${listStages(suite).join(', ')}.`);
  return names.map((name) => {
    const own = SUITES[suite][name];
    if (!own && isFiltered) throw usageError(`The stage ${name} takes no arguments for Jest.`);
    // Other specs would delay the timed ones, so their stage is always serial.
    const added = name === 'timing' ? withoutWorkers(jestArgs) : jestArgs;
    return { name, args: own && addArguments(own, added) };
  });
}
