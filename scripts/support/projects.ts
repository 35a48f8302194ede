// Reads the declarations in test/projects.mjs.
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { type Project, PROJECTS as DECLARED, SERVERS_BY_TAG } from '../../test/projects.mjs';
import { ROOT } from './script.ts';
import { selectVersions, VERSIONS } from './versions.ts';

export type ProjectName = keyof typeof DECLARED;
/** An npm script that runs specs. */
export type TestCommand = Project['command'] | 'test:all';

/** A server, a program or a folder of `tools/` that specs use. */
export interface Requirement {
  readonly name: string;
  /** Whether a URL or Docker will do for all of the specs. */
  readonly isReplaceable: boolean;
}

const PROJECTS: Record<ProjectName, Project> = DECLARED;
export const PROJECT_NAMES = Object.keys(PROJECTS) as ProjectName[];

const FOLDERS = PROJECT_NAMES.flatMap((name) => PROJECTS[name].folders ?? []);

/** Returns the last part of a spec's name, which is a tag only if a project lists it. */
const readTag = (spec: string) => /\.([^./]+)\.spec\.ts$/.exec(spec)?.[1] ?? '';

/** Returns the project of a spec, whose path is relative to the repository. */
export function findProject(spec: string): ProjectName {
  const byTag = PROJECT_NAMES.find((name) => PROJECTS[name].tags?.includes(readTag(spec)));
  const [innermost = ''] = FOLDERS.filter((folder) => spec.startsWith(`${folder}/`)).sort(
    (a, b) => b.length - a.length,
  );
  const project = byTag ?? PROJECT_NAMES.find((name) => PROJECTS[name].folders?.includes(innermost));
  if (project === undefined) throw new Error(`${spec} is in no project. Give it a tag from test/projects.mjs.`);
  return project;
}

/** Returns the specs in test/ whose path matches one of these regular expressions. */
export function listSpecs(patterns: readonly string[]): string[] {
  return readdirSync(join(ROOT, 'test'), { recursive: true, encoding: 'utf8' })
    .map((path) => `test/${path}`)
    .filter((path) => path.endsWith('.spec.ts') && patterns.some((pattern) => new RegExp(pattern).test(path)));
}

/** Returns the specs in test/ that belong to these projects. */
export function listSpecsOf(projects: readonly string[]): string[] {
  return listSpecs(['.']).filter((spec) => projects.includes(findProject(spec)));
}

/** Returns the projects that an npm script runs. */
export function listProjects(command: TestCommand): ProjectName[] {
  return PROJECT_NAMES.filter((name) => command === 'test:all' || PROJECTS[name].command === command);
}

export function isSerial(name: ProjectName, isFullRun: boolean): boolean {
  const { serial } = PROJECTS[name];
  return serial === 'always' || (serial === 'in a full run' && isFullRun);
}

/** Returns what the specs may use. */
export function listRequirements(specs: readonly string[], env: NodeJS.ProcessEnv): Requirement[] {
  const projects = [...new Set(specs.map(findProject))].map((name) => PROJECTS[name]);
  const selected = selectVersions(env.LOCKED_WITH);
  const local = projects.flatMap(({ needs = [], versions = [] }) => [
    ...needs,
    ...selected.filter((name) => versions.includes(name)).flatMap((name) => VERSIONS[name].needs ?? []),
  ]);

  const servers = specs.flatMap((spec) => SERVERS_BY_TAG[readTag(spec)] ?? []);
  if (env.LOCKED_ALL_ROUNDS && servers.length > 0) local.push(...Object.values(SERVERS_BY_TAG).flat());

  return [...new Set([...servers, ...local])].map((name) => ({ name, isReplaceable: !local.includes(name) }));
}
