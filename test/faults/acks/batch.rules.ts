// What happens to the acks of a method with `batch` whose run is split.
import { randomUUID } from 'node:crypto';
import { Injectable } from '@nestjs/common';
import { Locked } from 'nestjs-locked';
import { runInRootContext } from '../../../lib/core/async-context/root-context.js';
import { Gate } from '../../support/gate.js';
import type { DeclareTest } from './concurrent-tests.js';
import { ackedAfter, type Run, type StartConsumer } from './consumer.fixture.js';
import { type SqlStore, untilStored } from './store.js';

type BatchRun = (ids: readonly string[], ackAll: () => void, store: SqlStore) => Promise<void> | void;

/** How the handler of an event calls the method with `batch`. */
type MakeCall = (call: () => Promise<unknown>) => Promise<unknown>;

export function declareBatchRules(test: DeclareTest, start: StartConsumer, openStore: () => Promise<SqlStore>): void {
  /** Lets one run of a method with `batch` store all events, and then call `finish`. Resolves when they are stored. */
  async function storeAsBatch(events: readonly string[], finish: BatchRun, makeCall: MakeCall = (call) => call()) {
    const store = await openStore();
    const acks = new Map<string, () => void>();
    const key = randomUUID();

    @Injectable()
    class Batches {
      @Locked('batch:<key>', { transaction: true, batch: 10 })
      async store(key: string, ids: readonly string[]): Promise<readonly string[]> {
        for (const id of ids) await store.insert(id);
        const ackAll = (): void => {
          for (const id of ids) acks.get(id)!();
        };
        await finish(ids, ackAll, store);
        return ids;
      }
    }

    const arrived = new Gate();
    const work = async ({ id, ack }: Run): Promise<void> => {
      acks.set(id, ack);
      if (acks.size === events.length) arrived.open();
      await arrived.opened;
      await makeCall(() => consumer.app.get(Batches).store(key, [id]));
    };
    await using consumer = await start(store, work, { transport: { prefetchCount: 10 }, providers: [Batches] });
    for (const id of events) await consumer.send('plain', id);
    for (const id of events) await untilStored(store, id);
    return await consumer.stop();
  }

  test('is sent once per event if a run of a method with `batch` is split', async () => {
    const bad = randomUUID();
    const sizes: number[] = [];
    let hasFailedAlone = false;

    const outcome = await storeAsBatch([randomUUID(), bad, randomUUID()], async (ids, ackAll, store) => {
      sizes.push(ids.length);

      if (ids.includes(bad) && !hasFailedAlone) {
        hasFailedAlone = ids.length === 1;
        await store.failCommit();
      }

      ackAll();
    });

    expect([outcome, sizes[0]]).toEqual([ackedAfter(4), 3]);
  });

  test('is not sent for the other events of a run that has thrown, whose own COMMIT can still fail', async () => {
    const unlucky = randomUUID();
    let hasFailedCommit = false;

    const outcome = await storeAsBatch([randomUUID(), unlucky], async (ids, ackAll, store) => {
      ackAll();
      if (ids.length > 1) throw new Error('One of the items is invalid.');

      if (ids.includes(unlucky) && !hasFailedCommit) {
        hasFailedCommit = true;
        await store.failCommit();
      }
    });

    expect(outcome).toEqual(ackedAfter(3));
  });

  /** Acks the events and throws if there are several, so that each of them gets a run of its own. */
  function failIfShared(ids: readonly string[], ackAll: () => void): void {
    if (ids.length === 1) return;
    ackAll();
    throw new Error('One of the items is invalid.');
  }

  test('is sent after the repeat of a run that has thrown, if that repeat does not ack again', async () => {
    const handlersEnd = new Gate();
    const outcome = await storeAsBatch([randomUUID(), randomUUID()], failIfShared, (call) =>
      call().then(() => handlersEnd.opened),
    );
    handlersEnd.open();
    expect(outcome).toEqual(ackedAfter(2));
  });

  test('is not sent before the repeat if the handler has left its call to other code', async () => {
    const unlucky = randomUUID();
    let ownRuns = 0;

    const finish: BatchRun = async (ids, ackAll, store) => {
      failIfShared(ids, ackAll);
      if (!ids.includes(unlucky)) return;
      if (++ownRuns === 1) await store.failCommit();
      ackAll();
    };

    // The other event is not acked again, so its first ack must be sent once its handler has ended.
    expect(await storeAsBatch([randomUUID(), unlucky], finish, runInRootContext)).toEqual(ackedAfter(3));
  });

  const FAILED_REPEATS: Record<string, (store: SqlStore) => Promise<unknown>> = {
    'throws before its ack': () => Promise.reject(new Error('The supplier is unavailable.')),
    'does not ack again, and its COMMIT fails': (store) => store.failCommit(),
  };

  for (const [name, fail] of Object.entries(FAILED_REPEATS)) {
    test(`is not sent for a run that has thrown, if the repeat ${name}`, async () => {
      const unlucky = randomUUID();
      let ownRuns = 0;

      const outcome = await storeAsBatch([randomUUID(), unlucky], async (ids, ackAll, store) => {
        failIfShared(ids, ackAll);
        if (ids.includes(unlucky) && ++ownRuns === 1) await fail(store);
        else ackAll();
      });

      expect(outcome).toEqual(ackedAfter(3));
    });
  }
}
