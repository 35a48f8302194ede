import { BACKEND_SPECS, BACKEND_VERSIONS } from '../../test/backends.mjs';
import { findProject, isSerial, listProjects, listSpecs, PROJECT_NAMES } from './projects.ts';
import { ScriptError } from './script.ts';
import { VERSION_NAMES, VERSIONS } from './versions.ts';

const USAGE =
  'npm test [-- [--project <name>] [--with <version>,…] [--only <version>] ' +
  '[<spec file or folder> …] [<Jest option> …]]\n' +
  'npm run test:all -- --backend <name>';
const COMMANDS = { '--slow': 'test:slow', '--faults': 'test:faults', '--extras': 'test:extras', '--all': 'test:all' };

const setsWorkers = (arg) => /^(-w|-i|--maxWorkers|--runInBand)\b/.test(arg);
const setsNameFilter = (arg) => /^(-t|--testNamePattern)\b/.test(arg);
const usageError = (message) => new ScriptError(`${message}\n${USAGE}`, 2);

/** Returns the value of an option, and the other arguments. */
function takeOption(args, name) {
  const split = args.flatMap((arg) => (arg.startsWith(`${name}=`) ? [name, arg.slice(name.length + 1)] : arg));
  const at = split.indexOf(name);
  if (at !== split.lastIndexOf(name)) throw usageError(`${name} may be given only once.`);
  return at < 0 ? [undefined, args] : [split[at + 1] ?? '', split.toSpliced(at, 2)];
}

/** Removes the options that set the number of workers, and their values. */
function withoutWorkers(args) {
  const isValue = (index) => ['-w', '--maxWorkers'].includes(args[index - 1]);
  return args.filter((arg, index) => !setsWorkers(arg) && !isValue(index));
}

/** Returns the arguments for Jest that select the tests of a version. */
function selectTestsOf(version) {
  const names = VERSION_NAMES.filter((name) => VERSIONS[name].specs);
  if (!names.includes(version)) throw usageError(`--only needs one of these names: ${names.join(', ')}.`);
  const { specs, tests } = VERSIONS[version];
  return tests === undefined ? specs : [...specs, '-t', tests];
}

function assertValidBackend({ backend, command, project, only, selectsSpecs }) {
  const names = Object.keys(BACKEND_SPECS);
  if (!names.includes(backend)) throw usageError(`--backend needs one of these names: ${names.join(', ')}.`);
  if (command !== 'test:all') throw usageError('--backend needs a full run. Use npm run test:all.');
  if (project !== undefined || only !== undefined || selectsSpecs) {
    throw usageError('--backend selects its own specs. Remove --project, --only and the arguments for Jest.');
  }
}

/**
 * Separates the arguments of the test script from those for Jest. `selectsSpecs` is set if the user passes Jest anything
 * but the number of workers and `--coverage`. `selection` is the value for LOCKED_WITH.
 */
export function readTestOptions(args, env = process.env) {
  const [project, afterProject] = takeOption(args, '--project');
  const [named, afterWith] = takeOption(afterProject, '--with');
  if (named === '') throw usageError('--with needs a version, such as prisma-6.');
  const [backend, afterBackend] = takeOption(afterWith, '--backend');
  const [only, others] = takeOption(afterBackend, '--only');
  const command = COMMANDS[others.find((arg) => Object.hasOwn(COMMANDS, arg))] ?? 'test';
  if (project !== undefined && !listProjects(command).includes(project))
    throw usageError(`--project needs one of these names: ${listProjects(command).join(', ')}.`);
  const jestArgs = others.filter((arg) => !Object.hasOwn(COMMANDS, arg));
  const selectsSpecs = withoutWorkers(jestArgs).some((arg) => arg !== '--coverage');
  if (backend !== undefined) assertValidBackend({ backend, command, project, only, selectsSpecs });
  if (only !== undefined) {
    const tests = selectTestsOf(only);
    if (!selectsSpecs) jestArgs.unshift(...tests);
  }
  const inFullRun = backend === undefined ? 'all' : BACKEND_VERSIONS;
  const requested = [only, named ?? env.LOCKED_WITH].filter(Boolean).join(',');
  const selection = requested || (command === 'test:all' ? inFullRun : '');
  const filtersByName = jestArgs.some(setsNameFilter);
  return { command, project, only, backend, selection, selectsSpecs, filtersByName, jestArgs };
}

/** Returns the options of each part of a command. With `--backend`, a part is a selection from test/backends.mjs. */
export function splitIntoParts(options) {
  if (options.backend === undefined) return [options];

  return BACKEND_SPECS[options.backend].map(({ project, args }) => ({
    ...options,
    project,
    selectsSpecs: args.length > 0,
    filtersByName: args.some(setsNameFilter),
    jestArgs: [...args, ...options.jestArgs],
  }));
}

/** Returns the projects to run. `npm test -- <spec>` finds a spec in any project. */
export function selectProjects({ command, project, only, selectsSpecs }) {
  if (project !== undefined) return [project];
  const projects = command === 'test' && (selectsSpecs || only) ? PROJECT_NAMES : listProjects(command);
  if (only === undefined || selectsSpecs) return projects;
  const withSpecs = listSpecs(VERSIONS[only].specs).map(findProject);
  const found = projects.filter((name) => withSpecs.includes(name));
  if (found.length === 0) throw usageError(`${command} has no specs of ${only}.`);
  return found;
}

/** Returns the name, the arguments and the projects of each Jest run: one for the parallel projects, and one for the serial ones. */
export function planJestRuns(projects, { command, project, selectsSpecs, jestArgs }) {
  // Either run could be empty, because it is Jest that selects the specs.
  if (selectsSpecs && project === undefined) return [{ name: 'specs', args: jestArgs, projects }];

  const serial = projects.filter((name) => isSerial(name, command === 'test:all'));
  const parallel = projects.filter((name) => !serial.includes(name));
  const runs = [];
  if (parallel.length > 0) runs.push({ name: 'specs', args: jestArgs, projects: parallel });
  if (serial.length > 0)
    runs.push({ name: 'serial specs', args: [...withoutWorkers(jestArgs), '--maxWorkers=1'], projects: serial });
  return runs;
}
