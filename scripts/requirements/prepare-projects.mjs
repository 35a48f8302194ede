import { listRequirements } from '../support/projects.mjs';
import { ScriptError } from '../support/script.mjs';
import { adviseOn, listNames } from './advice.mjs';
import { planRequirements, provide } from './provide.mjs';

/**
 * Installs what the projects need. Returns those that can run, and the lines of the summary about the others.
 *
 * @param {readonly string[]} projects
 * @throws ScriptError before installing anything, if a project cannot run and `mayOmit` is not set
 */
export async function prepareProjects(projects, env, { mayOmit }) {
  const plan = planRequirements(listRequirements(projects, env), env);
  if (plan.unavailable.length > 0 && !mayOmit) {
    const problem = `These specs need what this machine lacks: ${listNames(plan.unavailable)}. To get it:`;
    throw new ScriptError([problem, ...adviseOn(plan.unavailable), 'npm test runs without it.'].join('\n'));
  }
  await provide(plan, env);

  const runnable = [];
  const notes = [];
  for (const project of projects) {
    const needed = listRequirements([project], env).map(({ name }) => name);
    const lacking = plan.unavailable.filter(({ name }) => needed.includes(name));
    if (lacking.length === 0) runnable.push(project);
    else
      notes.push(
        `NOT RUN: *.${project}.spec.ts, for lack of ${listNames(lacking)}. To run them:`,
        ...adviseOn(lacking),
      );
  }
  return { runnable, notes };
}
