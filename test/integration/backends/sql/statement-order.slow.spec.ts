import { jest } from '@jest/globals';
import { ConnectionScheduler } from '../../../../lib/backends/sql/pool/connection-scheduler.js';
import type { LockTable } from '../../../../lib/backends/sql/table/lock-table.js';
import { openLockTable } from '../../../support/fixtures/sql.fixture.js';
import { type SqlServer, startSqlServer } from '../../../support/servers/sql-server.js';

const LEASE_MS = 600_000;

describe.each(['postgres', 'mariadb'] as const)('an operation with two statements on %s', (engine) => {
  let server: SqlServer;
  let table: LockTable;

  beforeAll(async () => {
    server = await startSqlServer(engine);
    table = await openLockTable(`${server.adminUrl}?table=ordered&createTable=true&listen=false`, 60_000);
  }, 120_000);
  afterEach(() => jest.restoreAllMocks());
  afterAll(async () => {
    await table.close();
    await server.stop();
  });

  const readRow = async (key: string) => (await table.readSnapshot(key, 'acquirer'))!;

  async function swapHolders(key: string): Promise<void> {
    const row = await readRow(key);
    await table.swapHolders(key, row, { ...row, turns: 0, isDurable: true, shouldNotify: false }, 'acquirer');
  }

  it.each<[string, (key: string) => unknown]>([
    ['change the shared holders', swapHolders],
    ['wait for a shared lock', async (key) => await table.waitShared(key, await readRow(key), LEASE_MS)],
    ['write a mark', (key) => table.marks.replace(key, undefined, 'text')],
  ])('queues once to %s', async (key, operation) => {
    await table.acquireShared(key, 'ann', 1, LEASE_MS, false);
    const run = jest.spyOn(ConnectionScheduler.prototype, 'run');
    await operation(key);
    expect(run.mock.calls.map(([, , hasWaited]) => (hasWaited ? 'front' : 'back'))).toEqual(['back', 'front']);
  });
});
