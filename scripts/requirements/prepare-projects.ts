import { SERVERS_BY_TAG } from '../../test/projects.mjs';
import { listRequirements, listSpecsOf } from '../support/projects.ts';
import { ScriptError } from '../support/script.ts';
import { adviseOn, listNames } from './advice.ts';
import { planRequirements, provide } from './provide.ts';

/**
 * Installs what the projects need. Returns the arguments with which Jest leaves out the specs of a missing server, and
 * the lines of the summary about them.
 *
 * @throws ScriptError before installing anything, if something is unavailable and `mayOmit` is not set
 */
export async function prepareProjects(
  projects: readonly string[],
  env: NodeJS.ProcessEnv,
  { mayOmit }: { mayOmit: boolean },
): Promise<{ omitArgs: string[]; notes: string[] }> {
  const plan = planRequirements(listRequirements(listSpecsOf(projects), env), env);
  if (plan.unavailable.length > 0 && !mayOmit) {
    const problem = `These specs need what this machine lacks: ${listNames(plan.unavailable)}. To get it:`;
    throw new ScriptError([problem, ...adviseOn(plan.unavailable), 'npm test runs without it.'].join('\n'));
  }
  await provide(plan, env);

  const omitArgs: string[] = [];
  const notes: string[] = [];
  for (const [tag, servers] of Object.entries(SERVERS_BY_TAG)) {
    const lacking = plan.unavailable.filter(({ name }) => servers.includes(name));
    if (lacking.length === 0) continue;
    omitArgs.push(`--testPathIgnorePatterns=[.]${tag}[.]spec[.]ts$`);
    notes.push(`NOT RUN: *.${tag}.spec.ts, for lack of ${listNames(lacking)}. To run them:`, ...adviseOn(lacking));
  }
  return { omitArgs, notes };
}
