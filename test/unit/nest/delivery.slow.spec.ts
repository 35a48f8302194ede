import { setImmediate } from 'node:timers/promises';
import { type ExecutionContext, Logger } from '@nestjs/common';
import { EventPattern } from '@nestjs/microservices';
import { LockBackendError, LockBusyError, Locker, LockQuotaError, LockTimeoutError, memory } from 'nestjs-locked';
import { getBacklog } from '../../../lib/nest/messages/backlog.js';
import { type Delivery, getDelivery } from '../../../lib/nest/messages/delivery.js';
import type { HandlerCall } from '../../../lib/nest/messages/lock-attempt.js';
import { gate } from '../../support/core/fixture.js';
import { pollUntil } from '../../support/timing/poll-until.js';
import { prepareSettings } from '../../../lib/core/prepared-calls.js';

class Consumer {
  @EventPattern('paid')
  onPaid(_event: unknown): void {}
}

/** An imitation of the context of an event on a transport without redelivery, unless `rpcContext` is given. */
function createDelivery(rpcContext?: object): Delivery {
  const context = {
    getType: () => 'rpc',
    getHandler: () => Reflect.get(Consumer.prototype, 'onPaid'),
    getArgs: () => [undefined, rpcContext],
  };
  return getDelivery(context as unknown as ExecutionContext)!;
}

describe('an event in the backlog', () => {
  let locker: Locker;
  beforeAll(() => {
    Logger.overrideLogger(false);
  });
  beforeEach(() => {
    locker = new Locker(memory());
  });
  afterEach(() => locker.close({ drain: 0 }));

  const deliver = (call: Partial<HandlerCall> = {}): Promise<unknown> =>
    createDelivery().run({
      handler: 'Consumer.onPaid',
      locker,
      settings: prepareSettings(locker),
      limitsWait: false,
      resolveKeys: () => 'order',
      body: () => 'handled',
      ...call,
    });

  it('is retried if its transaction fails before the handler starts', async () => {
    let attempts = 0;
    const wrap: HandlerCall['wrap'] = (callback) => (held) => {
      if (++attempts < 3) throw new LockBackendError('No connection.', { outcome: 'not-applied' });
      return callback(held);
    };
    await expect(deliver({ wrap })).resolves.toBe('handled');
    expect(attempts).toBe(3);
  });

  it('is not retried or skipped if its handler throws a lock error', async () => {
    let runs = 0;
    const body = (): never => {
      runs++;
      throw new LockBusyError({});
    };
    await expect(deliver({ body, settings: prepareSettings(locker, { onBusy: 'skip' }) })).rejects.toThrow(
      LockBusyError,
    );
    expect(runs).toBe(1);
  });

  it('runs concurrently with the other events for its key under a shared lock', async () => {
    let running = 0;
    let finish: () => void;
    const allRunning = new Promise<void>((resolve) => (finish = resolve));
    const body = async (): Promise<void> => {
      if (++running === 3) finish();
      await allRunning;
    };
    await Promise.all([1, 2, 3].map(() => deliver({ body, settings: prepareSettings(locker, { mode: 'shared' }) })));
    expect(running).toBe(3);
  });

  it('calls onBusy when its wait runs out behind other events', async () => {
    const lease = await locker.acquire('order');
    const first = deliver();
    const settings = prepareSettings(locker, { wait: 10, onBusy: ({ code }) => code });
    await expect(deliver({ settings, limitsWait: true })).resolves.toBe('LOCK_TIMEOUT');
    await lease.release();
    await expect(first).resolves.toBe('handled');
  });

  it.each([
    ['one key', 'order', 'exclusive'],
    ['several keys', ['customer', 'order'], 'exclusive'],
    ['a shared lock', 'order', 'shared'],
  ] as const)('calls onBusy if an earlier event found the key busy during its wait (%s)', async (_, keys, mode) => {
    const backend = memory();
    await locker.close();
    locker = new Locker(backend);
    const holder = new Locker(backend);
    await holder.acquire('order');
    const deliverWith = (wait: number): Promise<unknown> => {
      const settings = prepareSettings(locker, { mode, wait, onBusy: () => 'busy' });
      return deliver({ settings, limitsWait: true, resolveKeys: () => keys });
    };
    const [first, second, third] = [deliverWith(100), deliver({ resolveKeys: () => keys }), deliverWith(400)];
    // The request of the second event is in flight when the wait of the third one ends.
    const acquire = backend.acquire.bind(backend);
    backend.acquire = async (request) => {
      if (getBacklog(locker).queuedCalls.length === 1) await third.catch(() => undefined);
      return await acquire(request);
    };
    try {
      await expect(first).resolves.toBe('busy');
      await expect(third).resolves.toBe('busy');
    } finally {
      await holder.close({ drain: 0 });
      await second.catch(() => undefined);
    }
  });

  it.each([20, 800])('calls onBusy after %d ms although another call has no reply for its next key', async (wait) => {
    const backend = memory();
    await locker.close();
    locker = new Locker(backend);
    const lease = await locker.acquire('order');
    const resolveKeys = (): string[] => ['order', 'stock'];
    const first = deliver({ resolveKeys });
    // Lets the first event release the free key again.
    await setImmediate();
    const acquire = backend.acquire.bind(backend);
    const reply = gate();
    backend.acquire = (request) => reply.opened.then(() => acquire(request));
    const other = locker.using('stock', () => undefined);
    const settings = prepareSettings(locker, { wait, onBusy: () => 'busy', onUnavailable: () => 'unavailable' });
    const result = await deliver({ settings, limitsWait: true, resolveKeys }).catch((error: unknown) => error);
    reply.open();
    await Promise.all([lease.release(), first, other]);
    expect(result).toBe('busy');
  });

  it('calls onBusy behind an event that has outlasted an outage and found the key busy', async () => {
    const backend = memory();
    await locker.close();
    locker = new Locker(backend);
    const holder = new Locker(backend);
    await holder.acquire('order');
    const acquire = backend.acquire.bind(backend);
    let hasReplied = false;
    backend.acquire = () => {
      backend.acquire = (request) => ((hasReplied = true), acquire(request));
      throw new LockBackendError('No connection.', { outcome: 'not-applied' });
    };
    const first = deliver();
    await pollUntil('the backend has replied', async () => hasReplied);
    const settings = prepareSettings(locker, { wait: 20, onBusy: () => 'busy', onUnavailable: () => 'unavailable' });
    const result = await deliver({ settings, limitsWait: true }).catch((error: unknown) => error);
    await holder.close({ drain: 0 });
    await first;
    expect(result).toBe('busy');
  });

  describe.each([
    ['one key', 'order'],
    ['several keys', ['customer', 'order']],
  ])('with %s, behind other events, while the backend answers only pings and other keys', (_, keys) => {
    // A short wait cannot know of the outage.
    it.each([
      [20, LockTimeoutError],
      [800, LockBackendError],
    ])('is not skipped after a wait of %d ms', async (wait, type) => {
      const backend = memory();
      const acquire = backend.acquire.bind(backend);
      backend.acquire = (request) => (request.key.endsWith('order') ? new Promise(() => undefined) : acquire(request));
      await locker.close();
      locker = new Locker(backend);
      const call = {
        settings: prepareSettings(locker, { wait, onBusy: 'skip' }),
        limitsWait: true,
        resolveKeys: () => keys,
      };
      const results = await Promise.allSettled([deliver(call), deliver(call), deliver(call)]);
      expect(results).toEqual(Array(3).fill({ status: 'rejected', reason: expect.any(type) }));
    });
  });

  it('is refused when 50,000 events are waiting, which leaves the quota of other callers unused', async () => {
    const lease = await locker.acquire('order');
    const waiting = Array.from({ length: 50_000 }, () => deliver());
    await expect(deliver()).rejects.toThrow(LockQuotaError);
    expect(locker.counts().waiting).toBe(1);
    await lease.release();
    expect(new Set(await Promise.all(waiting))).toEqual(new Set(['handled']));
  }, 120_000);
});

describe("a Kafka event with `onBusy: 'skip'`", () => {
  it('is skipped after its own wait, but not after one that a shutdown has shortened', async () => {
    const locker = new Locker(memory());
    await locker.acquire('order');
    locker.quiesce(20);
    const deliver = (wait: number): Promise<unknown> =>
      createDelivery({ getMessage: () => ({}), getHeartbeat: () => () => Promise.resolve() }).run({
        handler: 'Consumer.onPaid',
        locker,
        settings: prepareSettings(locker, { wait, onBusy: 'skip' }),
        limitsWait: true,
        resolveKeys: () => 'order',
        body: () => 'handled',
      });
    await expect(deliver(10)).resolves.toBeUndefined();
    await expect(deliver(60_000)).rejects.toMatchObject({ code: 'LOCK_TIMEOUT' });
    await locker.close({ drain: 0 });
  });
});
