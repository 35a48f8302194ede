import { setTimeout as sleep } from 'node:timers/promises';
import type { DataSource, EntityManager } from 'typeorm';
import { MemoryBackend } from '../../../../lib/backends/memory/memory.backend.js';
import { fencedTransaction } from '../../../../lib/backends/typeorm/index.js';
import { LockBackendError, Locker } from '../../../../lib/core/index.js';
import { FakeClock } from '../../../../lib/testing/fakes/fake-clock.js';
import { FencingFixture, sell, readSold, createStock } from '../../../support/fencing/fencing.fixture.js';

const LEASE_MS = 2_000;

type Step = (manager: EntityManager) => Promise<unknown>;

/** Resolves when the transaction's connection has been closed and TypeORM has released the query runner. */
async function waitForDisconnect(manager: EntityManager): Promise<void> {
  while (!manager.queryRunner!.isReleased) await sleep(20);
}

function blockEventLoop(ms: number): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
}

describe('an idle fenced transaction on PostgreSQL', () => {
  let fixture: FencingFixture;
  let dataSource: DataSource;

  beforeAll(async () => {
    fixture = await FencingFixture.start('postgres');
    dataSource = await fixture.open({ poolSize: 1 });
  }, 120_000);
  afterAll(() => fixture.stop());

  /** Runs a write and then `step` in a fenced transaction. Checks that the write was rolled back, and returns the error. */
  async function runAndCatch(step: Step): Promise<Error> {
    const { id, key } = await createStock(dataSource);
    // The fake clock keeps the lease held, so only the server's timeout can end the transaction.
    const clock = new FakeClock();
    const lease = await new Locker(new MemoryBackend(clock), { clock, lease: LEASE_MS }).acquire(key);
    const error = await fencedTransaction(dataSource, lease, async (manager) => {
      await sell(id)(manager);
      await step(manager);
    }).catch((thrown: unknown) => thrown);
    expect(await readSold(dataSource, id)).toBe(0);
    return error as Error;
  }

  function expectIdleTimeout(error: Error): void {
    expect(error.message).toBe(
      'The fenced transaction was idle for over 2000 ms (the lease length) and was rolled back by PostgreSQL. ' +
        'Move slow work, such as HTTP calls, out of the transaction, or use a longer `lease`.',
    );
    expect(error).toBeInstanceOf(LockBackendError);
    expect(error).toMatchObject({ outcome: 'not-applied', transient: false, key: expect.stringMatching(/^stock:/) });
  }

  it.each<[string, Step]>([
    ['COMMIT', () => Promise.resolve()],
    ['a raw query', (manager) => manager.query('SELECT 1')],
    ['an entity update', sell(0)],
    ['a nested transaction', (manager) => manager.transaction(sell(0))],
  ])('reports the timeout when the next step is %s', async (_, nextStep) => {
    const error = await runAndCatch(async (manager) => {
      await waitForDisconnect(manager);
      await nextStep(manager);
    });
    expectIdleTimeout(error);
    expect(error.cause).toMatchObject({ message: expect.stringContaining('already released') });
  });

  it('reports the timeout when the event loop was blocked', async () => {
    const error = await runAndCatch((manager) => {
      blockEventLoop(2 * LEASE_MS);
      return manager.query('SELECT 1');
    });
    expectIdleTimeout(error);
    expect(error.cause).toMatchObject({ code: '25P03' });
  });

  it("keeps the callback's own error", async () => {
    const ownError = new Error('The payment provider timed out');
    const error = await runAndCatch(async (manager) => {
      await waitForDisconnect(manager);
      throw ownError;
    });
    expect(error).toBe(ownError);
  });

  it('does not report a timeout when the connection was closed for another reason', async () => {
    const error = await runAndCatch(async (manager) => {
      const [{ pid }] = await manager.query<[{ pid: number }]>('SELECT pg_backend_pid() AS pid');
      await fixture.server!.administer((query) => query(`SELECT pg_terminate_backend(${pid})`));
      await waitForDisconnect(manager);
      await sleep(LEASE_MS + 200);
    });
    expect(error).not.toBeInstanceOf(LockBackendError);
    expect(error.message).toContain('already released');
  });

  it('leaves no listener on the pooled connection', async () => {
    const counts: number[] = [];
    for (let i = 0; i < 2; i++) {
      await runAndCatch(async (manager) => {
        const client = (await manager.queryRunner!.connect()) as NodeJS.EventEmitter;
        counts.push(client.listenerCount('error'));
        throw new Error('Roll back');
      });
    }
    expect(counts).toEqual([counts[0], counts[0]]);
  });
});
