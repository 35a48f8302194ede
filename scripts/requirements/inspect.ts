import { spawnSync } from 'node:child_process';
import { PROGRAMS } from '../../test/support/servers/debian-programs.mjs';
import { download, DOWNLOADS, isDownloaded } from '../../test/support/servers/downloads.mjs';
import { findProgram, locate } from '../../test/support/servers/locate.mjs';
import { installTools, areToolsInstalled } from '../support/install-tools.ts';

/**
 * @typedef {object} Inspection What this machine lacks of one requirement.
 * @property {string[]} [missingPackages]
 * @property {() => Promise<unknown>} [install] installs what is missing besides those packages
 * @property {boolean} [needsMicromamba] whether `install` runs micromamba
 */

const PYTHON_MODULES = {
  'redis-py': { module: 'redis.lock', packages: ['python3-redis'] },
  kazoo: { module: 'kazoo', packages: ['python3-kazoo'] },
};
/** The variables that give the path of a program. */
const PATH_VARIABLES = { chromium: 'LOCKED_CHROMIUM', mysql: 'LOCKED_MYSQLD', mongodb: 'LOCKED_MONGOD' };

export const succeeds = (program, args, env) => spawnSync(program, args, { env, stdio: 'ignore' }).status === 0;

function inspectPrograms(programs, env) {
  const missing = programs.filter((program) => !findProgram(program, env));
  return { missingPackages: missing.flatMap(({ packages }) => packages) };
}

function inspectPythonModule({ module, packages }, env) {
  const isInstalled = ['/usr/bin/python3', 'python3'].some((python) =>
    succeeds(python, ['-c', `import ${module}`], env),
  );
  return { missingPackages: isInstalled ? [] : packages };
}

function inspectDownload(name, env) {
  if (name === 'mongodb' && locate('mongod', env)) return {};
  const install = isDownloaded(name) ? undefined : () => download(name);
  if (DOWNLOADS[name].installer === 'micromamba') return { install, needsMicromamba: Boolean(install) };
  return { install, ...inspectPrograms(install ? [PROGRAMS.java, PROGRAMS.maven] : [PROGRAMS.java], env) };
}

/** Returns the Debian packages that a requirement consists of, or that its download needs. */
export function listPackages(name) {
  if (DOWNLOADS[name]?.installer === 'mvn') return [...PROGRAMS.java.packages, ...PROGRAMS.maven.packages];
  return (PROGRAMS[name] ?? PYTHON_MODULES[name])?.packages ?? [];
}

/** @returns {Inspection} */
export function inspect(name, env) {
  if (name in PATH_VARIABLES && env[PATH_VARIABLES[name]]) return {};
  if (name in PROGRAMS) return inspectPrograms([PROGRAMS[name]], env);
  if (name in PYTHON_MODULES) return inspectPythonModule(PYTHON_MODULES[name], env);
  if (name in DOWNLOADS) return inspectDownload(name, env);
  const folder = name.slice('tools/'.length);
  return areToolsInstalled(folder) ? {} : { install: () => installTools(folder) };
}
