import { setImmediate } from 'node:timers/promises';
import { type Lease, Locker } from 'nestjs-locked/core';
import { MemoryBackend } from '../../../../lib/backends/memory/memory.backend.js';
import { FakeClock } from '../../../../lib/testing/fakes/fake-clock.js';
import { Gate } from '../../gate.js';
import { type Context, type Rules, UNCHANGED } from './rule.js';

const KEYS = ['customer:1', 'customer:2', 'customer:3'];

/** Queues transactions behind one that has the only connection, and ends their leases before it is returned. */
async function loseLeasesInQueue({ client, run }: Context, lose: (clock: FakeClock) => unknown) {
  const clock = new FakeClock();
  const locker = new Locker(new MemoryBackend(clock), { clock, lease: '1m', maxHold: '30s' });
  const leases = await Promise.all(KEYS.map((key) => locker.acquire(key)));
  const gate = new Gate();
  const first = run(() => gate.pass());
  await gate.entered;

  let unlockedStarts = 0;
  const pay = async (lease: Lease): Promise<void> => {
    if (lease.remainingMs === 0) unlockedStarts++;
    // A transaction of MongoDB keeps no connection between its operations, so a callback can also start before the loss.
    await gate.opened;
    await client.write(1, 0);
  };
  const queued = Promise.allSettled(leases.map((lease) => client.transact(lease, () => pay(lease))));
  await setImmediate();
  await lose(clock);
  gate.open();
  await first;

  const errors = (await queued).map((outcome): unknown => outcome.status === 'rejected' && outcome.reason);
  await locker.close();
  return { unlockedStarts, errors };
}

/** A rollback does not undo what a callback does outside the database, so it must not start without its lease. */
export const START_RULES = {
  'does not start a callback whose `maxHold` has passed in the queue of the pool': async (context) => {
    const { unlockedStarts, errors } = await loseLeasesInQueue(context, (clock) => clock.advance(30_001));
    const message: unknown = expect.stringContaining('groups that are smaller than the pool');
    expect(unlockedStarts).toBe(0);
    expect(errors).toMatchObject(KEYS.map((key) => ({ key, reason: 'maxHold', completed: false, message })));
    expect(await context.database.balances()).toEqual(UNCHANGED);
  },

  'does not start a callback whose lease has expired in the queue of the pool, before a timer notices it': async (
    context,
  ) => {
    const { unlockedStarts, errors } = await loseLeasesInQueue(context, (clock) => clock.block(60_000));
    expect(unlockedStarts).toBe(0);
    expect(errors).toMatchObject(KEYS.map((key) => ({ key, code: 'LOCK_LOST' })));
  },
} satisfies Rules;
