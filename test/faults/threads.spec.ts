import { once } from 'node:events';
import { join } from 'node:path';
import { Worker } from 'node:worker_threads';
import { LockFile } from '../support/fixtures/sqlite-lock-file.js';
import { SQLITE_ENGINES } from '../support/clients/sqlite-engines.js';
import { Child } from '../support/processes/child.js';

const CHILD = join(process.cwd(), 'test/faults/threads.child.mjs');
const TURNS = 20;

interface Report {
  readonly owners: readonly string[];
  readonly tokens: readonly string[];
}

/** Threads with the same process ID, and processes with the same parent, must still be distinct lock owners. */
describe.each(SQLITE_ENGINES)('F12: threads and forks of one process, sqlite on %s', (engine) => {
  it('use a unique owner ID and get a unique token for each acquisition', async () => {
    const file = await LockFile.create({ engine });
    const threads = [1, 2].map(() => new Worker(CHILD, { workerData: { url: file.url } }));
    const forks = [1, 2].map(() => new Child<Report>(CHILD, [file.url]));
    const exits = [...threads.map((thread) => once(thread, 'exit')), ...forks.map((child) => child.exited)];
    const reports = await Promise.all([
      ...threads.map(async (thread) => (await once(thread, 'message'))[0] as Report),
      ...forks.map((child) => child.receive()),
    ]);
    await Promise.all(exits);
    await file.remove();

    const owners = reports.flatMap((report) => report.owners);
    expect(owners).toHaveLength(4 * TURNS);
    expect(new Set(owners).size).toBe(owners.length);
    const tokens = reports.flatMap((report) => report.tokens);
    expect(new Set(tokens).size).toBe(4 * TURNS);
  }, 60_000);
});
