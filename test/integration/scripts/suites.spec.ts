import { existsSync, readFileSync } from 'node:fs';
import { listStages, ONLY_IN_ALL, SUITES } from '../../../scripts/support/suites.mjs';
import { runNode } from '../../support/processes/run-node.js';

/** Returns the spec files of the given Jest runs. A file that belongs to two runs appears twice. */
async function listSpecs(runs: readonly string[][]): Promise<string[]> {
  const specs: string[] = [];
  for (const args of runs) {
    const { code, output } = await runNode(['node_modules/jest/bin/jest.js', '--listTests', '--json', ...args]);
    expect(code).toBe(0);
    expect(JSON.parse(output)).not.toEqual([]);
    specs.push(...(JSON.parse(output) as string[]));
  }
  return specs.sort();
}

describe('the stages of the test commands', () => {
  it('run every spec exactly once in test:all', async () => {
    expect(await listSpecs(Object.values(SUITES.all))).toEqual(await listSpecs([[]]));
  }, 120_000);

  it('run every spec exactly once in npm test, test:slow and test:faults, except those in ONLY_IN_ALL', async () => {
    const runs = [SUITES.default, SUITES.slow, SUITES.faults].flatMap((suite) => Object.values(suite));
    const onlyInAll = ONLY_IN_ALL.map((pattern) => `/${pattern}`);
    expect(await listSpecs([...runs, onlyInAll])).toEqual(await listSpecs([[]]));
  }, 120_000);

  it('run some specs in each stage of test:extras, and none twice', async () => {
    const specs = await listSpecs(Object.values(SUITES.extras));
    expect(specs).toEqual([...new Set(specs)]);
  }, 120_000);

  it('name only files and folders that exist', () => {
    const paths = JSON.stringify(SUITES).match(/\b(sample-app|test)\/[\w./-]*/g) ?? [];
    expect(paths).toContain('test/unit/');
    expect(paths.filter((path) => !existsSync(path))).toEqual([]);
  });

  it.each([
    ['ci.yml', 'extras'],
    ['full.yml', 'all'],
    ['newest.yml', 'newest'],
  ])('each have a job in %s', (file, suite) => {
    const lists = readFileSync(`.github/workflows/${file}`, 'utf8').matchAll(/\bstage: \[?(\w[\w, -]*)/g);
    const jobs = [...lists].flatMap(([, names = '']) => names.trim().split(', '));
    expect(jobs.sort()).toEqual(listStages(suite).sort());
  });
});
