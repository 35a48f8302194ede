// Evaluates the manual's alert "A job failed" with Prometheus's own engine.
import { execFile } from 'node:child_process';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { PROGRAMS } from '../../support/servers/debian-programs.mjs';
import { findOrInstall } from '../../support/servers/programs.js';

const SERIES = 'nestjs_locked_job_runs_total{outcome="failed"}';
const LAST_MINUTE = 120;

let folder: string;
let promtool: string;
let expression: string;

beforeAll(async () => {
  const program = await findOrInstall(PROGRAMS.promtool, process.env);
  if (!program) throw new Error('This test needs promtool. Install `prometheus`.');
  promtool = program;
  folder = await mkdtemp(join(tmpdir(), 'locked-alert-'));

  const manual = await readFile('docs/operations/monitoring.md', 'utf8');
  expression = /^\| A job failed +\| `(.+)` +\|$/m.exec(manual)![1]!.replaceAll('\\|', '|');
}, 300_000);

afterAll(() => rm(folder, { recursive: true, force: true }));

// One value per minute. `_` is a minute without a sample, and `stale` a failed scrape.
it.each([
  ['for the first failure of a process', '_x30 1x90', 30, 39],
  ['for a later failure', '0x29 1x90', 30, 38],
  ['only once, although a later scrape fails', '_x30 1x29 stale 1x60', 30, 39],
  ['only once, although the scrapes fail for half an hour', '_x30 1x19 stale _x29 1x40', 30, 39],
])('fires %s', async (_, values, first, last) => {
  const checks = Array.from({ length: LAST_MINUTE }, (_item, minute) => ({
    expr: `count(${expression})`,
    eval_time: `${minute}m30s`,
    exp_samples: minute >= first && minute <= last ? [{ labels: '{}', value: 1 }] : [],
  }));
  const file = join(folder, 'test.json');
  const test = { interval: '1m', input_series: [{ series: SERIES, values }], promql_expr_test: checks };
  await writeFile(file, JSON.stringify({ tests: [test] }));

  const { stdout } = await promisify(execFile)(promtool, ['test', 'rules', file]);
  expect(stdout).toContain('SUCCESS');
});
