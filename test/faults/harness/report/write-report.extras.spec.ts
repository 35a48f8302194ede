import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { redisBackend } from '../backends/redis.backend.js';
import { verdict } from '../checker/script.fixture.js';
import { assertControlFailed } from '../comparison/compare.js';
import { FAILOVER_BLOCK } from '../comparison/failover/section.js';
import type { ComparisonCell, Injection } from '../comparison/result.js';
import { FAULTS } from '../faults/index.js';
import type { Run, RunOptions } from '../harness.js';
import { toCell } from './cell.js';
import { replaceBlock } from './replace-block.js';
import { ResultStore } from './result-store.js';
import { runAndStore } from './run-and-store.js';
import { writeReport } from './write-report.js';

let root: string;
let store: ResultStore;
beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'nestjs-locked-report-'));
  store = new ResultStore(join(root, 'store'));
  mkdirSync(join(root, 'docs/reference'), { recursive: true });
  writeFileSync(join(root, 'README.md'), 'A\n\n<!-- fault figures -->\n\n- old\n\n<!-- /fault figures -->\n\nB\n');
});
afterEach(() => rmSync(root, { recursive: true, force: true }));

const SOURCE = { version: '1.2.3', commit: 'aaaaaaa', lib: 'lib-a', machine: 'a machine' };
const OVERLAP = [{ rule: 'overlap', description: '' }] as const;

const run = (fault: string, overrides: Partial<Run> = {}): Run => ({
  ...verdict([]).stats,
  ...{ store: 'redis', fault, seed: 7, ms: 3_000, leaseMs: 300, processes: 4, folder: '', hasKnownLimit: false },
  ...{ grants: 10, violations: [], excused: [], plainLost: 0, fencedLost: 0, staleRefused: 0, stallExcuses: 0 },
  ...overrides,
});

const read = (name: string): string => readFileSync(join(root, 'docs/reference', name), 'utf8');

function report(runs: readonly Run[], source = SOURCE): string {
  for (const one of runs) store.saveCell(toCell([one], source));
  writeReport(source.lib, store, root);
  return read('faults.md');
}

/** The number of cells that the summary lists for a result. */
const cellsWith = (result: string, page: string): number =>
  Number(new RegExp(`^\\| \\[?${result}[^|]*\\| (\\d+) \\|`, 'm').exec(page)?.[1]);

describe('the fault report', () => {
  it('rejects a seed without grants even if another seed has some', () => {
    const runs = [run('F01'), run('F01', { seed: 2, grants: 0 })];
    expect(() => toCell(runs, SOURCE)).toThrow('No lock was granted in F01');
  });

  it('rejects a stored cell without grants and writes nothing', () => {
    store.saveCell({ ...toCell([run('F02')], SOURCE), grants: 0 });
    expect(() => report([run('F01')])).toThrow('No lock was granted in F02 on redis,');
    expect(readdirSync(join(root, 'docs/reference'))).toEqual([]);
  });

  it('counts passed cells, known limits and failures separately, on the page and in the README', () => {
    const page = report([
      run('F01'),
      run('F41', { hasKnownLimit: true }),
      run('F46', { hasKnownLimit: true, excused: OVERLAP }),
      run('F53', { hasKnownLimit: true, violations: OVERLAP }),
    ]);
    expect(['Passed', 'Known limit', 'Failed'].map((result) => cellsWith(result, page))).toEqual([1, 2, 1]);
    expect(cellsWith('Not measured', page)).toBeGreaterThan(100);
    expect(readFileSync(join(root, 'README.md'), 'utf8')).toMatch(
      /^A\n\n<!-- fault figures -->\n\nThe [^]*Of 4 [^]* 1 keep [^]* 2 have a known limit[^]*rest failed.*\n\n<!-- \/fault figures -->\n\nB\n$/,
    );
  });

  it('stores the settings of each cell', () => {
    report([run('F01', { ms: 5_000, leaseMs: 1_000 })]);
    expect(JSON.parse(read('faults.json'))).toMatchObject({
      cells: [{ fault: 'F01', store: 'redis', seeds: [7], processes: 4, seconds: 5, leaseMs: 1_000 }],
    });
  });

  it('keeps the figures of the failover, which are measured separately', () => {
    report([run('F01')]);
    replaceBlock(join(root, 'docs/reference/faults.md'), FAILOVER_BLOCK, 'Measured on commit `fffffff`.');
    expect(report([run('F02')], { ...SOURCE, lib: 'lib-b' })).toContain('Measured on commit `fffffff`.');
  });

  it('merges results of commits with the same library code, and never those of other code', () => {
    report([run('F01')]);
    const merged = report([run('F02')], { ...SOURCE, commit: 'bbbbbbb' });
    expect(merged).toContain('commits `aaaaaaa` and `bbbbbbb`');
    expect(cellsWith('Passed', merged)).toBe(2);
    const page = report([run('F03')], { ...SOURCE, commit: 'ccccccc', lib: 'lib-c' });
    expect(page).toContain('Measured on version 1.2.3, commit `ccccccc`');
    expect(cellsWith('Passed', page)).toBe(1);
    expect(() => writeReport('lib-d', store, root)).toThrow('pass --commit aaaaaaa or bbbbbbb or ccccccc');
  });

  it('renders the published results again without a store', () => {
    const page = report([run('F01')]);
    rmSync(store.folder, { recursive: true });
    expect(report([])).toBe(page);
  });

  it('discloses that a cell passed only when it was measured again, and why it had failed', () => {
    report([run('F01', { violations: OVERLAP })]);
    const page = report([run('F01')]);
    expect(cellsWith('Failed', page)).toBe(0);
    expect(page).toContain('F01 on redis was measured again after it had failed with 1 × overlap');
  });

  it('shows a run that ended with an error as failed', async () => {
    const options = { backend: { kind: redisBackend }, fault: FAULTS[0], seed: 1 } as RunOptions;
    const crash = () => Promise.reject(new Error('a worker crashed'));
    await expect(runAndStore([options], SOURCE, crash, store)).rejects.toThrow('a worker crashed');
    expect(report([])).toContain('**F01 on redis failed:** 1 × aborted.');
  });
});

describe('the comparison in the fault report', () => {
  const SAFE = { overlapped: false, lostUpdate: false, wasTold: true, recovered: true, standstillMs: 40 };
  const cell = (library: string, ...injections: Injection[]): ComparisonCell => ({
    ...{ library, fault: 'none', grants: 10 },
    injections,
  });

  it('shows the counts and the cells that were left out, but only for the same library code', () => {
    const cells = [
      cell('nestjs-locked', SAFE, { ...SAFE, overlapped: true }),
      { library: 'Verrou', fault: 'none', leftOut: 'the key was missing' },
    ];
    store.saveComparison({ ...SOURCE, seed: 1, versions: {}, longestStallMs: 0, cells });
    const page = report([run('F01')]);
    expect(page).toMatch(/^\| \*\*none\*\*[^|]*\| 1 \/ 0 \|/m);
    expect(page).toContain('none on Verrou is left out, because the key was missing.');
    expect(report([run('F01')], { ...SOURCE, lib: 'lib-b' })).toContain('Not measured on this code.');
  });

  it('is rejected if the control without a lock looks safe', () => {
    expect(() => assertControlFailed([cell('no lock', SAFE)])).toThrow('The control without a lock');
    expect(() => assertControlFailed([cell('no lock', { ...SAFE, overlapped: true, lostUpdate: true })])).not.toThrow();
  });
});
