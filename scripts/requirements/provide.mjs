// Installs what the selected specs need before the first of them starts, so that no installation counts against a timeout.
import { locate } from '../../test/support/servers/locate.mjs';
import { run } from '../support/run.mjs';
import { ROOT, ScriptError } from '../support/script.mjs';
import { inspect, succeeds } from './inspect.mjs';

const APT_INSTALL = `${ROOT}scripts/apt-install.sh`;
const PROGRESS_INTERVAL_MS = 15_000;

const listNames = (requirements) => requirements.map(({ name }) => name).join(', ');
const listMissingPackages = (requirements) => [...new Set(requirements.flatMap((each) => each.missingPackages))];
const getUrlVariable = ({ name }) => `LOCKED_${name.toUpperCase()}_URL`;
const hasDocker = (env) => succeeds('docker', ['info'], env) && succeeds('docker', ['compose', 'version'], env);

function describeMissing(requirements) {
  const packages = listMissingPackages(requirements);
  const fromCondaForge = requirements.filter(({ needsMicromamba }) => needsMicromamba);
  const replaceable = requirements.filter(({ isReplaceable }) => isReplaceable);
  const lines = [`The selected specs need programs that are missing: ${listNames(requirements)}.`];
  if (packages.length > 0) {
    lines.push(
      'The tests install them only as root on Debian or Ubuntu, and not with LOCKED_NO_APT=1. To install them yourself:',
      `  sudo apt-get install ${packages.join(' ')}`,
      'On another system, use its package manager, and add the programs to the PATH.',
    );
  }
  if (fromCondaForge.length > 0) {
    lines.push(`Add micromamba to the PATH, and the tests will install ${listNames(fromCondaForge)}.`);
  }
  if (replaceable.length > 0) {
    const variables = replaceable.map(getUrlVariable).join(', ');
    lines.push(`For ${listNames(replaceable)}, you can instead start Docker, or set ${variables}.`);
  }
  return [...lines, 'To run the tests that need no servers:', '  npm run test:unit'].join('\n');
}

async function withProgress(subject, install) {
  const start = performance.now();
  const report = () =>
    console.error(`Still installing ${subject} (${Math.round((performance.now() - start) / 1000)} s) …`);
  const timer = setInterval(report, PROGRESS_INTERVAL_MS);
  try {
    await install();
  } finally {
    clearInterval(timer);
  }
}

async function runInstaller(command, args, env) {
  const code = await run(command, args, { env, stdio: ['ignore', 2, 2] });
  if (code === 0) return;
  throw new ScriptError(
    `The installation failed with exit code ${code}, see above. npm run test:unit needs no servers.`,
  );
}

/**
 * Installs the results of `findRequirements()` that are missing. Returns the names that `assertPlanned()` must accept.
 *
 * @throws ScriptError before installing anything, with everything that cannot be installed here
 */
export async function provide(requirements, env = process.env) {
  const all = requirements.map((each) => ({ packages: [], missingPackages: [], ...each, ...inspect(each.name, env) }));
  const needed = all.filter((each) => !(each.isReplaceable && env[getUrlVariable(each)]));
  const canUseApt = succeeds('/bin/sh', [APT_INSTALL], env);
  const isBlocked = ({ missingPackages, needsMicromamba }) =>
    (missingPackages.length > 0 && !canUseApt) || (needsMicromamba && !locate('micromamba', env));

  const blocked = needed.filter(isBlocked);
  const inDocker = blocked.filter(({ isReplaceable }) => isReplaceable && hasDocker(env));
  const unavailable = blocked.filter((each) => !inDocker.includes(each));
  if (unavailable.length > 0) throw new ScriptError(describeMissing(unavailable));

  const local = needed.filter((each) => !blocked.includes(each));
  const packages = listMissingPackages(local);
  if (packages.length > 0) {
    await withProgress('Debian packages', () => runInstaller('/bin/sh', [APT_INSTALL, ...packages], env));
  }
  for (const { name, install } of local) if (install) await withProgress(name, install);
  for (const { name } of inDocker) await runInstaller('docker', ['compose', 'pull', '--policy=missing', name], env);
  return all.flatMap((each) => [each.name, ...each.packages]);
}
