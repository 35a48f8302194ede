import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { relative, resolve } from 'node:path';
import { findSelectedProjects } from '../../../scripts/support/jest-run.ts';
import { DEPENDENT_SPECS } from '../../../scripts/support/newest-packages.ts';
import {
  findProject,
  listProjects,
  listSpecsOf,
  PROJECT_NAMES,
  type TestCommand,
} from '../../../scripts/support/projects.ts';
import { readTestOptions } from '../../../scripts/support/test-options.ts';
import { listTested, selectVersions, VERSION_NAMES } from '../../../scripts/support/versions.ts';
import { runNode } from '../../support/processes/run-node.js';

async function listSpecs(projects: readonly string[]): Promise<string[]> {
  const args = ['node_modules/jest/bin/jest.js', '--listTests', '--json'];
  const { code, output } = await runNode(args, { env: { ...process.env, LOCKED_PROJECTS: projects.join(',') } });
  expect(code).toBe(0);
  return JSON.parse(output.slice(output.indexOf('["'))) as string[];
}

/** Returns the values of a key of a workflow's matrix, in either form of a YAML list. */
function readMatrix(workflow: string, key: string): string[] {
  const text = readFileSync(`.github/workflows/${workflow}`, 'utf8');
  const [, inline, block = ''] = new RegExp(`^ {8}${key}:(?: \\[(.*)\\]|((?:\\n +- .*)+))`, 'm').exec(text) ?? [];
  const values = inline?.split(', ') ?? block.split(/\n +- /).slice(1);
  return values.map((value) => value.replaceAll("'", ''));
}

describe('the Jest projects', () => {
  it('have every spec exactly once', async () => {
    const args = ['ls-files', '--cached', '--others', '--exclude-standard', '*spec.ts', ':!scripts/apps'];
    const files = execFileSync('git', args, { encoding: 'utf8' }).trim().split('\n');
    const specs = await listSpecs(PROJECT_NAMES);
    const slow = specs.filter((spec) => findProject(relative('.', spec)) === 'slow');
    expect((await listSpecs(['slow'])).sort()).toEqual(slow.sort());
    const expected = files.filter((file) => existsSync(file)).map((file) => resolve(file));
    expect(specs.sort()).toEqual(expected.sort());
    // The job of an empty project would fail in full.yml.
    expect(new Set(specs.map((spec) => findProject(relative('.', spec))))).toEqual(new Set(PROJECT_NAMES));
  }, 120_000);

  it('refuse a spec that none of them would run', () => {
    expect(() => findProject('test/support/untagged.spec.ts')).toThrow('is in no project');
  });

  it('all run in ci.yml', () => {
    const commands = readMatrix('ci.yml', 'script') as TestCommand[];
    const run = [...commands.flatMap(listProjects), ...readMatrix('ci.yml', 'project')];
    expect(run.sort()).toEqual([...PROJECT_NAMES].sort());
  });

  it('each have a job in full.yml', () => {
    expect(readMatrix('full.yml', 'project')).toEqual(PROJECT_NAMES);
  });
});

describe('the projects of selected specs', () => {
  it('are only those with a matching spec', async () => {
    const patterns = ['backends/memory.spec', 'burst.mongodb', 'sample-app/'];
    expect(await findSelectedProjects(patterns, ['main', 'timing', 'mongodb'])).toEqual(['main', 'mongodb']);
  });

  it('must not be empty', async () => {
    await expect(findSelectedProjects(['no-such-spec'], ['main'])).rejects.toThrow('No spec matches no-such-spec.');
  });
});

it('newest.yml has a job for each group of specs that test:newest runs', () => {
  expect(readMatrix('newest.yml', 'specs')).toEqual(DEPENDENT_SPECS);
});

it('ci.yml has a job for every version', () => {
  const selections = readMatrix('ci.yml', 'arguments').map((line) => readTestOptions(line.split(' '), {}).selection);
  const selected = selections.flatMap((selection) => selectVersions(selection));
  expect(listTested(selected, listSpecsOf(readMatrix('ci.yml', 'project')))).toEqual(VERSION_NAMES);
});
