// Installs what the selected specs need before the first of them starts, so that no installation counts against a timeout.
import { locate } from '../../test/support/servers/locate.mjs';
import type { Requirement } from '../support/projects.ts';
import { run } from '../support/run.ts';
import { ROOT, ScriptError } from '../support/script.ts';
import { getUrlVariable, assertReachable } from './configured-servers.ts';
import { inspect, type Inspection, succeeds } from './inspect.ts';

export interface InspectedRequirement extends Requirement, Inspection {
  readonly missingPackages: readonly string[];
}

/** Where each requirement comes from. */
interface Plan {
  /** The servers whose URLs are in the environment. */
  readonly configured: Requirement[];
  readonly local: InspectedRequirement[];
  readonly inDocker: InspectedRequirement[];
  /** What cannot be had on this machine. */
  readonly unavailable: InspectedRequirement[];
}

const APT_INSTALL = `${ROOT}scripts/apt-install.sh`;
const PROGRESS_INTERVAL_MS = 15_000;

const hasDocker = (env: NodeJS.ProcessEnv) =>
  succeeds('docker', ['info'], env) && succeeds('docker', ['compose', 'version'], env);

async function withProgress(subject: string, install: () => Promise<unknown>): Promise<void> {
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

async function runInstaller(command: string, args: string[], env: NodeJS.ProcessEnv): Promise<void> {
  const code = await run(command, args, { env, stdio: ['ignore', 2, 2] });
  if (code === 0) return;
  throw new ScriptError(
    `The installation failed with exit code ${code}, see above. npm run test:unit needs no servers.`,
  );
}

/** Decides where each result of `listRequirements()` comes from. */
export function planRequirements(requirements: readonly Requirement[], env = process.env): Plan {
  const configured = requirements.filter((each) => each.isReplaceable && env[getUrlVariable(each.name)]);
  const others = requirements
    .filter((each) => !configured.includes(each))
    .map((each) => ({ missingPackages: [], ...each, ...inspect(each.name, env) }));
  const canUseApt = succeeds('/bin/sh', [APT_INSTALL], env);
  const isBlocked = ({ missingPackages, needsMicromamba }: InspectedRequirement) =>
    (missingPackages.length > 0 && !canUseApt) || (needsMicromamba && !locate('micromamba', env));

  const blocked = others.filter(isBlocked);
  const inDocker = blocked.filter(({ isReplaceable }) => isReplaceable && hasDocker(env));
  return {
    configured,
    local: others.filter((each) => !blocked.includes(each)),
    inDocker,
    unavailable: blocked.filter((each) => !inDocker.includes(each)),
  };
}

/**
 * Installs what the plan can provide.
 *
 * @throws ScriptError if a configured server is unreachable, or an installation fails
 */
export async function provide({ configured, local, inDocker }: Plan, env = process.env): Promise<void> {
  for (const { name } of configured) await assertReachable(name, env);
  const packages = [...new Set(local.flatMap(({ missingPackages }) => missingPackages))];
  if (packages.length > 0) {
    await withProgress('Debian packages', () => runInstaller('/bin/sh', [APT_INSTALL, ...packages], env));
  }
  for (const { name, install } of local) if (install) await withProgress(name, install);
  for (const { name } of inDocker) await runInstaller('docker', ['compose', 'pull', '--policy=missing', name], env);
}
