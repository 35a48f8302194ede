import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { verdict } from '../checker/script.fixture.js';
import type { Run } from '../harness.js';
import { currentSource } from './source.js';
import { writeReport } from './write-report.js';

let folder: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'nestjs-locked-report-'));
});
afterEach(() => rmSync(folder, { recursive: true, force: true }));

const run = (fault: string, overrides: Partial<Run> = {}): Run => ({
  ...verdict([]).stats,
  ...{ store: 'redis', fault, seed: 1, folder: '', processes: 4, grants: 10, hasKnownLimit: false },
  ...{ violations: [], excused: [], plainLost: 0, fencedLost: 0, staleRefused: 0, stallExcuses: 0 },
  ...overrides,
});

const read = (name: string, from = folder): string => readFileSync(join(from, name), 'utf8');

function report(runs: readonly Run[], commit = 'aaaaaaa'): string {
  writeReport({ runs, ms: 3_000, source: { commit, machine: 'a machine' } }, folder);
  return read('faults.md');
}

/** The number of cells that the summary lists for a result. */
const cellsWith = (result: string, page: string): number =>
  Number(new RegExp(`^\\| \\[?${result}[^|]*\\| (\\d+) \\|$`, 'm').exec(page)?.[1]);

describe('the fault report', () => {
  it('rejects a cell without grants and writes nothing', () => {
    expect(() => report([run('F01'), run('F02', { grants: 0 })])).toThrow('No lock was granted in F02 on redis,');
    expect(readdirSync(folder)).toEqual([]);
  });

  it('rejects a seed without grants even if another seed has some', () => {
    expect(() => report([run('F01'), run('F01', { seed: 2, grants: 0 })])).toThrow('No lock was granted in F01');
  });

  it('rejects a stored cell without grants', () => {
    report([run('F01')]);
    writeFileSync(join(folder, 'faults.json'), read('faults.json').replace('"grants":10', '"grants":0'));
    expect(() => writeReport(undefined, folder)).toThrow('No lock was granted in F01');
  });

  it('counts passed cells, known limits and failures separately', () => {
    const violations = [{ rule: 'overlap', description: '' }] as const;
    const page = report([
      run('F01'),
      run('F41', { hasKnownLimit: true }),
      run('F46', { hasKnownLimit: true, excused: violations }),
      run('F53', { hasKnownLimit: true, violations }),
    ]);
    expect(['Passed', 'Known limit', 'Failed'].map((result) => cellsWith(result, page))).toEqual([1, 2, 1]);
    expect(cellsWith('Not measured', page)).toBeGreaterThan(100);
  });

  it('names the commit, and only merges results of that commit', () => {
    report([run('F01')]);
    expect(cellsWith('Passed', report([run('F02')]))).toBe(2);
    const page = report([run('F03')], 'bbbbbbb');
    expect(page).toContain('Measured on commit `bbbbbbb`');
    expect(cellsWith('Passed', page)).toBe(1);
  });

  it('refuses to name a commit if the code has uncommitted changes', () => {
    const git = (...args: string[]): string => execFileSync('git', args, { cwd: folder, encoding: 'utf8' });
    git('init', '--quiet');
    git('-c', 'user.name=test', '-c', 'user.email=test@example.com', 'commit', '--allow-empty', '-m', 'Start');
    expect(currentSource(folder).commit).toBe(git('rev-parse', 'HEAD').slice(0, 7));
    mkdirSync(join(folder, 'lib'));
    writeFileSync(join(folder, 'lib/new.ts'), '');
    expect(() => currentSource(folder)).toThrow('Commit these changes first');
  });
});
