import { spawnSync } from 'node:child_process';
import { PROGRAMS } from '../../test/support/servers/debian-programs.mjs';
import { download, DOWNLOADS, isDownloaded } from '../../test/support/servers/downloads.mjs';
import { findProgram, locate } from '../../test/support/servers/locate.mjs';
import { installTools, areToolsInstalled } from '../support/install-tools.ts';

/** What this machine lacks of one requirement. */
export interface Inspection {
  readonly missingPackages?: readonly string[];
  /** Installs what is missing besides those packages. */
  readonly install?: (() => Promise<unknown>) | undefined;
  /** Whether `install` runs micromamba. */
  readonly needsMicromamba?: boolean;
}

type Program = (typeof PROGRAMS)[keyof typeof PROGRAMS];

const PYTHON_MODULES = {
  'redis-py': { module: 'redis.lock', packages: ['python3-redis'] },
  kazoo: { module: 'kazoo', packages: ['python3-kazoo'] },
};
/** The variables that give the path of a program. */
const PATH_VARIABLES = { chromium: 'LOCKED_CHROMIUM', mysql: 'LOCKED_MYSQLD', mongodb: 'LOCKED_MONGOD' };

const isIn = <Table extends object>(table: Table, name: PropertyKey): name is keyof Table => Object.hasOwn(table, name);

export const succeeds = (program: string, args: string[], env: NodeJS.ProcessEnv) =>
  spawnSync(program, args, { env, stdio: 'ignore' }).status === 0;

function inspectPrograms(programs: Program[], env: NodeJS.ProcessEnv): Inspection {
  const missing = programs.filter((program) => !findProgram(program, env));
  return { missingPackages: missing.flatMap(({ packages }) => packages) };
}

function inspectPythonModule(
  { module, packages }: { module: string; packages: string[] },
  env: NodeJS.ProcessEnv,
): Inspection {
  const isInstalled = ['/usr/bin/python3', 'python3'].some((python) =>
    succeeds(python, ['-c', `import ${module}`], env),
  );
  return { missingPackages: isInstalled ? [] : packages };
}

function inspectDownload(name: keyof typeof DOWNLOADS, env: NodeJS.ProcessEnv): Inspection {
  if (name === 'mongodb' && locate('mongod', env)) return {};
  const install = isDownloaded(name) ? undefined : () => download(name);
  if (DOWNLOADS[name].installer === 'micromamba') return { install, needsMicromamba: Boolean(install) };
  return { install, ...inspectPrograms(install ? [PROGRAMS.java, PROGRAMS.maven] : [PROGRAMS.java], env) };
}

/** Returns the Debian packages that a requirement consists of, or that its download needs. */
export function listPackages(name: string): string[] {
  if (isIn(DOWNLOADS, name) && DOWNLOADS[name].installer === 'mvn')
    return [...PROGRAMS.java.packages, ...PROGRAMS.maven.packages];
  if (isIn(PROGRAMS, name)) return PROGRAMS[name].packages;
  return isIn(PYTHON_MODULES, name) ? PYTHON_MODULES[name].packages : [];
}

export function inspect(name: string, env: NodeJS.ProcessEnv): Inspection {
  if (isIn(PATH_VARIABLES, name) && env[PATH_VARIABLES[name]]) return {};
  if (isIn(PROGRAMS, name)) return inspectPrograms([PROGRAMS[name]], env);
  if (isIn(PYTHON_MODULES, name)) return inspectPythonModule(PYTHON_MODULES[name], env);
  if (isIn(DOWNLOADS, name)) return inspectDownload(name, env);
  const folder = name.slice('tools/'.length);
  return areToolsInstalled(folder) ? {} : { install: () => installTools(folder) };
}
