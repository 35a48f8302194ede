import { BACKEND_SPECS } from '../../test/backends.mjs';
import {
  findProject,
  isSerial,
  listProjects,
  listSpecs,
  PROJECT_NAMES,
  type ProjectName,
  type TestCommand,
} from './projects.ts';
import { ScriptError } from './script.ts';
import { VERSION_NAMES, type VersionName, VERSIONS } from './versions.ts';

export interface TestOptions {
  readonly command: TestCommand;
  readonly project: ProjectName | undefined;
  readonly only: VersionName | undefined;
  readonly backend: string | undefined;
  /** The value for LOCKED_WITH. */
  readonly selection: string;
  /** Whether the user passes Jest anything but the number of workers and `--coverage`. */
  readonly selectsSpecs: boolean;
  readonly filtersByName: boolean;
  readonly jestArgs: string[];
}

interface PlannedRun {
  readonly name: string;
  readonly args: string[];
  readonly projects: ProjectName[];
}

const USAGE =
  'npm test [-- [--project <name>] [--with <version>,…] [--only <version>] ' +
  '[<spec file or folder> …] [<Jest option> …]]\n' +
  'npm run test:all -- --backend <name>';
const COMMANDS: Record<string, TestCommand> = {
  '--slow': 'test:slow',
  '--faults': 'test:faults',
  '--extras': 'test:extras',
  '--all': 'test:all',
};
const VERSIONS_WITH_SPECS = VERSION_NAMES.filter((name) => VERSIONS[name].specs);

const setsWorkers = (arg: string) => /^(-w|-i|--maxWorkers|--runInBand)\b/.test(arg);
const setsNameFilter = (arg: string) => /^(-t|--testNamePattern)\b/.test(arg);
const usageError = (message: string) => new ScriptError(`${message}\n${USAGE}`, 2);

/** Returns the value of an option, and the other arguments. */
function takeOption(args: string[], name: string): [string | undefined, string[]] {
  const split = args.flatMap((arg) => (arg.startsWith(`${name}=`) ? [name, arg.slice(name.length + 1)] : arg));
  const at = split.indexOf(name);
  if (at !== split.lastIndexOf(name)) throw usageError(`${name} may be given only once.`);
  return at < 0 ? [undefined, args] : [split[at + 1] ?? '', split.toSpliced(at, 2)];
}

/** Removes the options that set the number of workers, and their values. */
function withoutWorkers(args: string[]): string[] {
  const isValue = (index: number) => ['-w', '--maxWorkers'].includes(args[index - 1] ?? '');
  return args.filter((arg, index) => !setsWorkers(arg) && !isValue(index));
}

/** Returns the value of an option if it is one of `names`, or if the option is not given. */
function choose<Name extends string>(option: string, value: string | undefined, names: Name[]): Name | undefined {
  const name = names.find((each) => each === value);
  if (name !== value) throw usageError(`${option} needs one of these names: ${names.join(', ')}.`);
  return name;
}

/** Returns the arguments for Jest that select the tests of a version. */
function selectTestsOf(version: VersionName): string[] {
  const { specs = [], tests } = VERSIONS[version];
  return tests === undefined ? specs : [...specs, '-t', tests];
}

function assertValidBackendRun({ command, project, only, selectsSpecs }: TestOptions): void {
  if (command !== 'test:all') throw usageError('--backend needs a full run. Use npm run test:all.');
  if (project !== undefined || only !== undefined || selectsSpecs) {
    throw usageError('--backend selects its own specs. Remove --project, --only and the arguments for Jest.');
  }
}

/** Separates the arguments of the test script from those for Jest. */
export function readTestOptions(args: string[], env = process.env): TestOptions {
  const [projectValue, afterProject] = takeOption(args, '--project');
  const [named, afterWith] = takeOption(afterProject, '--with');
  if (named === '') throw usageError('--with needs a version, such as prisma-6.');
  const [backendValue, afterBackend] = takeOption(afterWith, '--backend');
  const [onlyValue, others] = takeOption(afterBackend, '--only');

  const command = COMMANDS[others.find((arg) => Object.hasOwn(COMMANDS, arg)) ?? ''] ?? 'test';
  const project = choose('--project', projectValue, listProjects(command));
  const backend = choose('--backend', backendValue, Object.keys(BACKEND_SPECS));
  const only = choose('--only', onlyValue, VERSIONS_WITH_SPECS);

  const jestArgs = others.filter((arg) => !Object.hasOwn(COMMANDS, arg));
  const selectsSpecs = withoutWorkers(jestArgs).some((arg) => arg !== '--coverage');
  if (only !== undefined && !selectsSpecs) jestArgs.unshift(...selectTestsOf(only));

  const inFullRun = backend === undefined ? 'all' : '';
  const requested = [only, named ?? env.LOCKED_WITH].filter(Boolean).join(',');
  const selection = requested || (command === 'test:all' ? inFullRun : '');
  const filtersByName = jestArgs.some(setsNameFilter);

  const options = { command, project, only, backend, selection, selectsSpecs, filtersByName, jestArgs };
  if (backend !== undefined) assertValidBackendRun(options);
  return options;
}

/** Returns the options of each part of a command. With `--backend`, a part is a selection from test/backends.mjs. */
export function splitIntoParts(options: TestOptions): TestOptions[] {
  const selections = BACKEND_SPECS[options.backend ?? ''];
  if (!selections) return [options];

  return selections.map(({ project, args }) => ({
    ...options,
    project,
    selectsSpecs: args.length > 0,
    filtersByName: args.some(setsNameFilter),
    jestArgs: [...args, ...options.jestArgs],
  }));
}

/** Returns the projects to run. `npm test -- <spec>` finds a spec in any project. */
export function selectProjects({ command, project, only, selectsSpecs }: TestOptions): ProjectName[] {
  if (project !== undefined) return [project];
  const projects = command === 'test' && (selectsSpecs || only) ? PROJECT_NAMES : listProjects(command);
  if (only === undefined || selectsSpecs) return projects;
  const withSpecs = listSpecs(VERSIONS[only].specs ?? []).map(findProject);
  const found = projects.filter((name) => withSpecs.includes(name));
  if (found.length === 0) throw usageError(`${command} has no specs of ${only}.`);
  return found;
}

/** Whether the serial specs among those that Jest selects get a run of their own. A name filter could leave it empty. */
export function separatesSelectedSpecs({ command, project, selectsSpecs, filtersByName }: TestOptions): boolean {
  return command === 'test:all' && selectsSpecs && project === undefined && !filtersByName;
}

/** Returns the name, the arguments and the projects of each Jest run: one for the parallel projects, and one for the serial ones. */
export function planJestRuns(projects: ProjectName[], options: TestOptions): PlannedRun[] {
  const { command, project, selectsSpecs, jestArgs } = options;
  // Either run could be empty, because it is Jest that selects the specs.
  if (selectsSpecs && project === undefined && !separatesSelectedSpecs(options)) {
    return [{ name: 'specs', args: jestArgs, projects }];
  }

  const serial = projects.filter((name) => isSerial(name, command === 'test:all'));
  const parallel = projects.filter((name) => !serial.includes(name));
  const runs: PlannedRun[] = [];
  if (parallel.length > 0) runs.push({ name: 'specs', args: jestArgs, projects: parallel });
  if (serial.length > 0)
    runs.push({ name: 'serial specs', args: [...withoutWorkers(jestArgs), '--maxWorkers=1'], projects: serial });
  return runs;
}
