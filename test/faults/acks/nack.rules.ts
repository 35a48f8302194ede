import { afterCommit, detached } from 'nestjs-locked';
import type { DeclareTest } from './concurrent-tests.js';
import { ackedAfter, REJECTED, type Run, type StartConsumer, warnings } from './consumer.fixture.js';
import type { Store } from './store.js';

const REQUEUES: Record<string, (run: Run) => unknown> = {
  'nack()': ({ channel, message }) => channel.nack(message),
  'reject()': ({ channel, message }) => channel.reject(message),
  'nackAll()': ({ channel }) => channel.nackAll(),
  'nack() in a joined method': ({ id, channel, message, service }) => service.transact(id, () => channel.nack(message)),
};

/** Declares what a nack in a transaction does with every database client. */
export function declareNackRules(start: StartConsumer, open: () => Promise<Store>, test: DeclareTest): void {
  for (const [form, requeue] of Object.entries(REQUEUES)) {
    test(`rolls back a handler that catches an error and calls ${form}, keeps its result and warns`, async () => {
      const store = await open();
      await using consumer = await start(store, async (run) => {
        try {
          await store.insert(`${run.id}-${run.count}`);
          if (run.count === 1) throw new Error('The printer is offline.');
          run.ack();
          return 'stored';
        } catch {
          await requeue(run);
          return 'requeued';
        }
      });
      const id = await consumer.send();
      await consumer.waitForOutcomes(2);

      expect(consumer.outcomes).toEqual(['requeued', 'stored']);
      expect(await consumer.finish()).toEqual(ackedAfter(2));
      expect([await store.has(`${id}-1`), await store.has(`${id}-2`)]).toEqual([false, true]);
      expect(warnings).toContainEqual(expect.stringMatching(/Events.withTransaction was rolled back.*afterCommit/));
    });
  }

  /** Handles one message, which `work` must reject. Returns how the call has ended, and whether its write is stored. */
  async function storeAndReject(pattern: 'transaction' | 'plain' | 'request', work: Rejecting) {
    const store = await open();
    await using consumer = await start(store, (run) =>
      work({ ...run, insert: () => store.insert(run.id), reject: () => run.channel.reject(run.message, false) }),
    );
    const id = await consumer.send(pattern);
    await consumer.waitForDeadLetter();
    await consumer.waitForOutcomes(1);
    const [outcome] = consumer.outcomes;
    expect(await consumer.finish()).toEqual(REJECTED);
    return { outcome, isStored: await store.has(id) };
  }

  test('keeps the result of a handler that rejects its event after a failed query', async () => {
    const result = await storeAndReject('transaction', async ({ insert, reject }) => {
      await insert();
      await insert().catch(reject);
      return 'rejected';
    });
    expect(result).toEqual({ outcome: 'rejected', isStored: false });
  });

  test('keeps the error of a handler that rejects its event and throws', async () => {
    const error = new Error('The event is invalid.');
    const result = await storeAndReject('transaction', async ({ insert, reject }) => {
      await insert();
      reject();
      throw error;
    });
    expect(result).toEqual({ outcome: error, isStored: false });
  });

  test('rolls back a service that throws, so that its handler can nack', async () => {
    const result = await storeAndReject('plain', async ({ id, service, insert, reject }) => {
      await service.transact(id, () => insert().then(() => Promise.reject(new Error('Sold out.')))).catch(reject);
    });
    expect(result.isStored).toBe(false);
  });

  const COMMITTING: [string, Parameters<typeof storeAndReject>[0], Rejecting][] = [
    ['in afterCommit()', 'transaction', ({ insert, reject }) => insert().then(() => afterCommit(reject))],
    ['in detached()', 'transaction', ({ insert, reject }) => insert().then(() => detached(reject))],
    ['of a request', 'request', ({ insert, reject }) => insert().then(reject)],
    [
      'in a transaction that a service has begun',
      'plain',
      ({ id, service, insert, reject }) => service.transact(id, () => insert().then(reject)),
    ],
  ];

  for (const [name, pattern, work] of COMMITTING) {
    test(`commits despite a nack ${name}`, async () => {
      expect(await storeAndReject(pattern, work)).toEqual({ outcome: undefined, isStored: true });
    });
  }

  for (const rejected of ['its own', 'the other'] as const) {
    test(`commits a handler that settles two events, and rejects ${rejected}`, async () => {
      const store = await open();
      let buffered: Run | undefined;

      const work = async (run: Run): Promise<void> => {
        if (!buffered) {
          buffered = run;
          return;
        }

        const [bad, good] = rejected === 'its own' ? [run, buffered] : [buffered, run];
        await store.insert(good.id);
        good.ack();
        run.channel.reject(bad.message, false);
      };
      await using consumer = await start(store, work, { transport: { prefetchCount: 10 } });
      const first = await consumer.send('plain');
      await consumer.waitForRuns(1);
      const second = await consumer.send();
      await consumer.waitForOutcomes(2);
      await consumer.waitForDeadLetter();

      expect(await consumer.stop()).toEqual({ ...REJECTED, runs: 2 });
      expect(await store.has(rejected === 'its own' ? first : second)).toBe(true);
    });
  }
}

type Rejecting = (run: Run & { insert: () => Promise<unknown>; reject: () => void }) => Promise<unknown>;
