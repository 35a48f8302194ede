// What a long transaction of the application keeps in memory before it ends.
import { setImmediate } from 'node:timers/promises';
import { collectGarbage } from '../../../support/collect-garbage.js';
import { DECLINED, deposit, useApplication } from './application.fixture.js';
import type { Client, Transaction } from './clients.fixture.js';

type Step = (tx: Transaction) => Promise<unknown>;

const STATEMENT_BYTES = 2_000_000;
const LOCKS = 30;
/** A connection can keep the async context of its latest queries, and a refusal needs one holder of each method. */
const MAX_KEPT = 3;

const lockRow: Step = (tx) => tx.query('SELECT id FROM accounts WHERE id = 1 FOR UPDATE');
const nothing: Step = () => Promise.resolve();

async function collect(): Promise<void> {
  // A WeakRef keeps its target until the current task has ended.
  await setImmediate();
  collectGarbage();
}

/** @param keepsSql Whether the client itself keeps its latest statements, as Prisma does. */
export function describeMemory(open: () => Promise<Client>, keepsSql = false): void {
  describe('a long transaction', () => {
    const app = useApplication(open);

    if (!keepsSql) {
      it('keeps no SQL', async () => {
        await app.client.transaction(async (tx) => {
          const insert = (id: number) =>
            tx.query(`INSERT INTO orders VALUES (${id}, 1) -- ${'x'.repeat(STATEMENT_BYTES)}`);
          await insert(0);
          await collect();
          const before = process.memoryUsage().heapUsed;

          for (let id = 1; id <= 12; id++) await insert(id);
          await collect();
          expect(process.memoryUsage().heapUsed - before).toBeLessThan(MAX_KEPT * STATEMENT_BYTES);
        });
      });
    }

    it.each<[string, Step, Step]>([
      ['FOR UPDATE before its locks', lockRow, deposit],
      ['FOR UPDATE under each lock', nothing, (tx) => lockRow(tx).then(() => deposit(tx))],
      ['FOR UPDATE after each write', nothing, (tx) => deposit(tx).then(() => lockRow(tx))],
      ['no row lock, as in a migration or a test', nothing, deposit],
    ])('keeps no released leases with %s', async (_, prepare, work) => {
      const leases: WeakRef<object>[] = [];

      const transaction = app.client.transaction(async (tx) => {
        await prepare(tx);

        for (let i = 0; i < LOCKS; i++) {
          await app.locks.using(`row:${i}`, (lease) => {
            leases.push(new WeakRef(lease));
            return work(tx);
          });
        }

        await collect();
        expect(leases.filter((lease) => lease.deref()).length).toBeLessThanOrEqual(MAX_KEPT);
        throw DECLINED;
      });
      await expect(transaction).rejects.toBe(DECLINED);
    });
  });
}
