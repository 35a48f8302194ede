import type { DataSource, Logger } from 'typeorm';
import { fencedTransaction, plainTransaction } from '../../../../../lib/backends/typeorm/index.js';
import {
  FencingFixture,
  createLocker,
  readFences,
  sell,
  createStock,
  FIXTURE_ENGINES,
} from '../../../../support/fencing/fencing.fixture.js';

/** Records the statements that TypeORM sends to the driver. These are all the round trips of a transaction. */
class StatementRecorder implements Logger {
  statements: string[] = [];

  logQuery(query: string): void {
    this.statements.push(query);
  }
  logQueryError(): void {}
  logQuerySlow(): void {}
  logSchemaBuild(): void {}
  logMigration(): void {}
  log(): void {}

  async record(work: () => Promise<unknown>): Promise<string[]> {
    this.statements = [];
    await work();
    return this.statements;
  }
}

describe.each(FIXTURE_ENGINES)('a fenced transaction on %s', (engine) => {
  let fixture: FencingFixture;
  let dataSource: DataSource;
  const recorder = new StatementRecorder();

  beforeAll(async () => {
    fixture = await FencingFixture.start(engine);
    dataSource = await fixture.open({ logger: recorder });
  }, 120_000);

  afterAll(() => fixture.stop());

  // On a server, BEGIN shares a message with the check. MariaDB's session is restored in the background.
  const added = engine === 'sqlite' ? 1 : 0;

  it(`adds ${added} to the statements of a plain transaction`, async () => {
    const { id, key } = await createStock(dataSource);
    const lease = await createLocker().acquire(key);
    await fencedTransaction(dataSource, lease, sell(id));
    const plain = await recorder.record(() => plainTransaction(dataSource, sell(id)));
    const fenced = await recorder.record(() => fencedTransaction(dataSource, lease, sell(id)));
    expect(plain).toHaveLength(3);
    const check: unknown = expect.stringContaining('nestjs_locked_fences');
    expect(fenced).toEqual([...plain.slice(0, added), check, ...plain.slice(1)]);
    const native = await recorder.record(() => dataSource.transaction(sell(id)));
    // On PostgreSQL, the extra SELECT makes the commit fail if an earlier error has aborted the transaction.
    expect(plain.map((sql) => sql.replace('SELECT 1; COMMIT', 'COMMIT'))).toEqual(native);
  });

  if (engine !== 'sqlite') {
    it.each([
      [1, 1],
      [10, 1],
      [100, 1],
      [1_001, 11],
    ])('checks %i new keys in %i batches', async (count, batches) => {
      const { id, key } = await createStock(dataSource);
      const set = await createLocker().acquire(Array.from({ length: count }, (_, i) => `${key}:${i}`));
      const statements = await recorder.record(() => fencedTransaction(dataSource, set, sell(id)));
      expect(statements).toHaveLength(2 + batches);
      expect(await readFences(dataSource, `${key}:`)).toHaveLength(count);
    });
  }
});

describe('the server timeouts of a fenced transaction', () => {
  it.each(['postgres', 'mariadb'] as const)(
    'are reset on %s when the transaction ends',
    async (engine) => {
      const fixture = await FencingFixture.start(engine);
      try {
        const dataSource = await fixture.open({ poolSize: 1 });
        const { id, key } = await createStock(dataSource);
        const lease = await createLocker().acquire(key, { lease: '10s' });
        const timeoutsSql = {
          postgres: `SELECT current_setting('lock_timeout') AS wait, current_setting('idle_in_transaction_session_timeout') AS idle`,
          mariadb: 'SELECT @@innodb_lock_wait_timeout AS wait, @@idle_transaction_timeout AS idle',
        }[engine];
        type Timeouts = [{ wait: string | number; idle: string | number }];
        const before = await dataSource.query<Timeouts>(timeoutsSql);
        const inside = await fencedTransaction(dataSource, lease, async (manager) => {
          await sell(id)(manager);
          return manager.query<Timeouts>(timeoutsSql);
        });
        expect(inside[0].idle).not.toEqual(before[0].idle);
        const [{ wait, idle }] = inside;
        // Both servers show the length of the lease in seconds.
        expect(parseInt(String(idle), 10)).toBe(10);
        if (engine === 'postgres') expect(wait).toEqual(idle);
        expect(await dataSource.query(timeoutsSql)).toEqual(before);
        expect(await dataSource.query(timeoutsSql)).toEqual(before);
        const failed = fencedTransaction(dataSource, lease, () => Promise.reject(new Error('no')));
        await expect(failed).rejects.toThrow('no');
        expect(await dataSource.query(timeoutsSql)).toEqual(before);
      } finally {
        await fixture.stop();
      }
    },
    120_000,
  );
});
