import { ScriptError } from './script.mjs';

const USAGE = 'npm test [-- [--node <major version>] [<spec file or folder> …] [<Jest option> …]]';
const SUITES = ['--slow', '--faults', '--all'];

/** Separates the arguments of the test script from those for Jest. `rest` is everything except `--node`. */
export function readTestOptions(args) {
  const at = args.indexOf('--node');
  const node = at < 0 ? undefined : args[at + 1];
  if (at >= 0 && !/^\d+$/.test(node ?? '')) throw new ScriptError(`--node needs a version, such as 24.\n${USAGE}`, 2);
  const rest = at < 0 ? args : args.toSpliced(at, 2);
  const suite = rest.find((arg) => SUITES.includes(arg))?.slice(2) ?? 'default';
  const jestArgs = rest.filter((arg) => !SUITES.includes(arg));
  const filtersByName = jestArgs.some((arg) => /^(-t|--testNamePattern)\b/.test(arg));
  return { node, rest, suite, filtersByName, jestArgs };
}
