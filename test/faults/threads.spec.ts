import { fork } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { Worker } from 'node:worker_threads';
import { LockFile } from '../support/stages/sqlite.lock-file.js';
import { SQLITE_ENGINES } from '../support/clients/sqlite-engines.js';

const CHILD = join(process.cwd(), 'test/faults/threads.child.mjs');
const TURNS = 20;

interface Told {
  readonly owners: readonly string[];
  readonly tokens: readonly string[];
}

/** What shares a process id, or was forked from one process, is still somebody else. */
describe.each(SQLITE_ENGINES)('F12: threads and forks of one process, sqlite on %s', (engine) => {
  it('ask in names of their own, each time another, and take turns', async () => {
    const file = await LockFile.make({ engine });
    const threads = [1, 2].map(() => new Worker(CHILD, { workerData: { url: file.url } }));
    const forks = [1, 2].map(() => fork(CHILD, [file.url], { execArgv: [] }));
    const ended = [...threads, ...forks].map((one) => once(one, 'exit'));
    const told = (await Promise.all([...threads, ...forks].map((one) => once(one, 'message')))) as [Told][];
    await Promise.all(ended);
    await file.remove();

    const owners = told.flatMap(([one]) => one.owners);
    expect(owners).toHaveLength(4 * TURNS);
    expect(new Set(owners).size).toBe(owners.length);
    const tokens = told.flatMap(([one]) => one.tokens);
    expect(new Set(tokens).size).toBe(4 * TURNS);
  }, 60_000);
});
