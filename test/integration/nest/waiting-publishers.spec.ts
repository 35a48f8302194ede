// How long `emitAsync()` waits for a locked listener. Real transactions are in fencing/clients/event-publishers.slow.spec.ts.
import { jest } from '@jest/globals';
import { type INestApplicationContext, Injectable, Logger, Scope } from '@nestjs/common';
import { EventEmitter2, EventEmitterModule, OnEvent } from '@nestjs/event-emitter';
import { from, lastValueFrom, timeout } from 'rxjs';
import { LockBackendError, Locked, Locker, type LockModuleOptions, LockService, memory } from 'nestjs-locked';
import { DEFAULT_BACKEND } from '../../../lib/nest/metadata/default-backend.js';
import { getLocker } from '../../../lib/nest/service/lock.service.js';
import { captureWarnings } from '../../support/capture-warnings.js';
import { boot, getResultOrCode } from '../../support/nest/application.js';

interface Sale {
  readonly id: number;
  readonly workMs?: number;
  readonly fails?: boolean;
}

const sleep = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));
const advance = (ms: number): Promise<void> => jest.advanceTimersByTimeAsync(ms);

let app: INestApplicationContext;
let events: EventEmitter2;
let locks: LockService;
let handled: number[];
let logs: string[];
const warnings = captureWarnings();

async function handle({ id, workMs, fails }: Sale): Promise<number> {
  if (workMs) await sleep(workMs);
  if (fails) throw new Error('declined');
  handled.push(id);
  return id;
}

@Injectable()
class Listener {
  @OnEvent('sold')
  @OnEvent('reserved', { suppressErrors: false })
  @OnEvent('audited', { async: true, suppressErrors: false })
  @Locked('stock')
  async onSale(sale: Sale): Promise<number> {
    return await handle(sale);
  }

  @OnEvent('audited')
  async onAudited(): Promise<void> {
    await sleep(20_000);
  }

  @OnEvent('patient')
  @Locked('stock', { wait: '1h' })
  async onPatient(sale: Sale): Promise<number> {
    return await handle(sale);
  }

  @OnEvent('separate')
  @Locked('stock', { reentrant: false })
  async onSeparate(sale: Sale): Promise<number> {
    return await handle(sale);
  }

  @OnEvent('forwarded')
  async onForwarded(sale: Sale): Promise<number> {
    return await locks.using('stock', () => handle(sale));
  }

  @OnEvent('packed')
  @Locked('truck')
  async onPacked(sale: Sale): Promise<number> {
    return await locks.using('stock', () => handle(sale));
  }

  @OnEvent('hurried')
  @Locked('stock')
  async onHurried(sale: Sale): Promise<number> {
    return await lastValueFrom(from(locks.using('stock', () => handle(sale))).pipe(timeout(2_000)));
  }

  @OnEvent('credited')
  @Locked('account:<sale.id>')
  async onCredited(sale: Sale): Promise<number> {
    return await handle(sale);
  }

  @OnEvent('ordered')
  @Locked(({ id }: Sale) => [`order:${String(id)}`, 'stock'])
  async onOrdered(sale: Sale): Promise<number> {
    return await handle(sale);
  }

  @OnEvent('shipped', { suppressErrors: false })
  @Locked('stock')
  async onShipped(sale: Sale): Promise<number> {
    return await handle(sale);
  }

  @OnEvent('shipped')
  @Locked('truck')
  async onLoaded(sale: Sale): Promise<number> {
    return await handle(sale);
  }
}

@Injectable({ scope: Scope.REQUEST })
class ScopedListener {
  @OnEvent('scoped')
  @Locked('stock')
  onSale(sale: Sale) {
    return handle(sale);
  }
}

async function start(options: Partial<LockModuleOptions> = {}): Promise<void> {
  const metadata = { imports: [EventEmitterModule.forRoot()], providers: [Listener, ScopedListener] };
  app = await boot(metadata, { backend: memory(), ...options });
  [events, locks] = [app.get(EventEmitter2), app.get(LockService)];
}

/** Starts `work`, and returns an object that gets its result or error code. */
function watch(work: () => unknown): { outcome: unknown } {
  const state = { outcome: 'pending' as unknown };
  void getResultOrCode(work).then((outcome) => (state.outcome = outcome));
  return state;
}

const publish = (name: string, sale: Sale) => watch(() => events.emitAsync(name, sale));

/** Publishes under a lease, which the holder of the listener's key might need. */
const publishAsHolder = (name: string, sale: Sale) =>
  watch(() => locks.using(`publisher:${String(sale.id)}`, () => events.emitAsync(name, sale)));

/** Holds the key, and returns a function that releases it and lets the listeners run. */
async function hold(key: string): Promise<() => Promise<unknown>> {
  const lease = await locks.acquire(key);
  return () => Promise.all([lease.release(), advance(1_100)]);
}

beforeEach(() => {
  [handled, logs] = [[], []];
  jest.useFakeTimers();
  for (const level of ['warn', 'error'] as const) {
    jest.spyOn(Logger.prototype, level).mockImplementation((message) => void logs.push(String(message)));
  }
});

afterEach(async () => {
  await Promise.all([app.close(), advance(100)]);
  jest.useRealTimers().restoreAllMocks();
});

describe('a holder that awaits emitAsync() while the key of the listener is stuck', () => {
  it.each(['sold', 'scoped'])('goes on after 15 s with a warning, and %s is still handled in order', async (name) => {
    await start();
    const release = await hold('stock');

    const first = publishAsHolder(name, { id: 1 });
    await advance(14_900);
    expect(first.outcome).toBe('pending');
    const second = publishAsHolder(name, { id: 2 });
    await advance(200);
    expect([first.outcome, second.outcome, handled]).toEqual([[undefined], 'pending', []]);

    await release();
    expect([second.outcome, handled]).toEqual([[2], [1, 2]]);
    expect(logs).toEqual([expect.stringMatching(/onSale: 1 message still queued, although .*LOCK_TIMEOUT.*"stock"/)]);
  });

  it('logs the error of a listener that fails after its publisher has gone on', async () => {
    await start();
    const release = await hold('stock');

    publishAsHolder('sold', { id: 1, fails: true });
    await advance(15_100);
    await release();

    expect(logs).toContain('Error: declined');
  });

  it('rejects with `suppressErrors: false`, and withdraws the event from all waiting listeners', async () => {
    await start();
    const releases = [await hold('stock'), await hold('truck')];

    const shipping = publishAsHolder('shipped', { id: 1 });
    events.emit('sold', { id: 2 });
    await advance(15_500);
    for (const release of releases) await release();

    expect([shipping.outcome, handled]).toEqual(['LOCK_TIMEOUT', [2]]);
    expect(logs).toContainEqual(expect.stringMatching(/onShipped: 1 message dropped.*within 15000 ms.*LOCK_TIMEOUT/));
  });

  it('withdraws all events of a Promise.all()', async () => {
    await start();
    const release = await hold('stock');

    const publishAll = () => Promise.all([1, 2, 3].map((id) => events.emitAsync('reserved', { id })));
    const all = watch(() => locks.using('publisher', publishAll));
    await advance(15_500);
    await release();

    expect([all.outcome, handled]).toEqual(['LOCK_TIMEOUT', []]);
  });

  it.each([
    ['a longer `wait` of the module', { wait: '1m' }, 'sold', 60_000],
    ['15 s, if the `wait` of the module is shorter', { wait: 10 }, 'sold', 15_000],
  ] as const)('waits for %s', async (_title, options, name, waitMs) => {
    await start(options);
    const release = await hold('stock');

    const selling = publishAsHolder(name, { id: 1 });
    await advance(waitMs - 100);
    expect(selling.outcome).toBe('pending');
    await advance(200);
    expect(selling.outcome).toEqual([undefined]);
    await release();
  });

  it('keeps waiting for a listener with its own `wait`', async () => {
    await start();
    const release = await hold('stock');

    const selling = publishAsHolder('patient', { id: 1 });
    await advance(50_000);
    await release();

    expect([selling.outcome, logs]).toEqual([[1], []]);
  });

  it('is not rejected for a listener that it does not wait for', async () => {
    await start();
    const release = await hold('stock');

    const auditing = publishAsHolder('audited', { id: 1 });
    await advance(20_100);
    await release();

    expect([auditing.outcome, handled, logs]).toEqual([expect.any(Array), [1], []]);
  });

  it('goes on although later calls keep starting on another key of its list', async () => {
    await start();
    const release = await hold('order:1');

    const ordering = publishAsHolder('ordered', { id: 1 });
    const traffic = setInterval(() => void locks.using('stock', () => sleep(450)), 450);
    await advance(15_100);
    clearInterval(traffic);

    expect(ordering.outcome).toEqual([undefined]);
    await release();
  });

  it('goes on although later events keep starting on another key of its list', async () => {
    await start();
    const release = await hold('order:1');

    const ordering = publishAsHolder('ordered', { id: 1 });
    const traffic = setInterval(() => events.emit('sold', { id: 2 }), 500);
    await advance(15_100);
    clearInterval(traffic);

    expect([ordering.outcome, handled.length]).toEqual([[undefined], 30]);
    await release();
  });
});

describe('a publisher without a lease or a transaction', () => {
  it.each(['sold', 'scoped', 'reserved', 'ordered'])('gets the results of %s behind a slow holder', async (name) => {
    await start();

    void locks.using('stock', () => sleep(18_000));
    const publishers = [publish(name, { id: 1 })];
    // NestJS 11 can create the request-scoped listeners of simultaneous events in any order.
    await advance(100);
    publishers.push(publish(name, { id: 2 }));
    await advance(17_800);
    expect(publishers).toEqual([{ outcome: 'pending' }, { outcome: 'pending' }]);
    await advance(1_200);

    expect([publishers, handled, logs]).toEqual([[{ outcome: [1] }, { outcome: [2] }], [1, 2], []]);
  });

  it('gets the result behind a slow holder in another process, which a second Locker imitates', async () => {
    const backend = memory();
    await start({ backend });
    const other = new Locker(backend, { heartbeat: false });

    void other.using('stock', () => sleep(40_000));
    const selling = publish('sold', { id: 1 });
    await advance(41_000);

    expect([selling.outcome, logs]).toEqual([[1], []]);
  });

  it.each<[string, (emit: () => void) => unknown]>([
    ['has released its lease', (emit) => locks.using('publisher', () => void setTimeout(emit, 50))],
    [
      'is a listener that a holder does not wait for',
      (emit) => {
        events.once('relayed', emit);
        return locks.using('stock', async () => {
          events.emit('relayed');
          await sleep(18_000);
        });
      },
    ],
  ])('gets the result if it %s', async (_title, run) => {
    await start();
    let selling = { outcome: 'not published' as unknown };

    void locks.using('order:1', () => sleep(18_000));
    run(() => (selling = publish('ordered', { id: 1 })));
    await advance(20_000);

    expect(selling.outcome).toEqual([1]);
  });

  it.each([
    ['sold', {}, 45_000, [undefined], [1]],
    ['reserved', {}, 45_000, 'LOCK_TIMEOUT', []],
    ['sold', { wait: '20s' }, 45_000, [undefined], [1]],
    ['sold', { wait: '1m' }, 60_000, [undefined], [1]],
  ] as const)('stops waiting for %s with the options %j after %i ms', async (name, options, waitMs, outcome, ids) => {
    await start(options);
    const release = await hold('stock');

    const selling = publish(name, { id: 1 });
    await advance(waitMs - 100);
    expect([selling.outcome, logs]).toEqual(['pending', []]);
    await advance(400);
    expect(selling.outcome).toEqual(outcome);
    await release();

    expect(handled).toEqual(ids);
    expect(logs).toContainEqual(expect.stringContaining(`within ${String(waitMs)} ms`));
  });

  it.each([1_000, 20_000])('waits only for a `shutdown.wait` of %i ms during the shutdown', async (wait) => {
    await start();
    const release = await hold('stock');

    const selling = publish('sold', { id: 1 });
    await advance(20_500);
    getLocker(locks, DEFAULT_BACKEND, 'this spec')?.quiesce(wait);
    await advance(wait);
    expect(selling.outcome).toBe('pending');
    await advance(600);

    expect(selling.outcome).toEqual([undefined]);
    await release();
  });

  it('stops waiting after 15 s in an outage', async () => {
    const backend = memory();
    const outage = new LockBackendError('down', { outcome: 'not-applied' });
    const acquire = jest.spyOn(backend, 'acquire').mockRejectedValue(outage);
    await start({ backend });

    const selling = publish('sold', { id: 1 });
    await advance(15_100);
    expect(selling.outcome).toEqual([undefined]);
    acquire.mockRestore();
    await advance(2_000);

    expect(handled).toEqual([1]);
  });

  it('stops waiting after 45 s in an outage that began while another process held the key', async () => {
    const backend = memory();
    const outage = new LockBackendError('down', { outcome: 'not-applied' });
    const acquire = jest.spyOn(backend, 'acquire').mockRejectedValue(outage);
    acquire.mockImplementationOnce(async (request) => {
      request.onQueued?.();
      await sleep(1_500);
      throw outage;
    });
    await start({ backend });

    const selling = publish('sold', { id: 1 });
    await advance(44_900);
    expect(selling.outcome).toBe('pending');
    await advance(400);
    expect(selling.outcome).toEqual([undefined]);
    acquire.mockRestore();
    await advance(2_000);

    expect(handled).toEqual([1]);
  });
});

it('rejects after 15 s in a transaction, which the object in a large payload imitates', async () => {
  await start();
  const release = await hold('stock');
  const rows = Array.from({ length: 4_000 }, (_, id) => ({ id }));

  const selling = watch(() => events.emitAsync('sold', { id: 1, rows, runner: { isTransactionActive: true } }));
  await advance(15_500);
  await release();

  expect([selling.outcome, handled]).toEqual(['LOCK_TIMEOUT', []]);
});

describe('a publisher that does not await emitAsync()', () => {
  it.each<[string, (name: string) => void]>([
    ['`void`', (name) => void events.emitAsync(name, { id: 1 })],
    ['catch()', (name) => void events.emitAsync(name, { id: 1 }).catch(() => handled.push(-1))],
    ['Promise.all()', (name) => void Promise.all([events.emitAsync(name, { id: 1 })])],
  ])('keeps its events with %s', async (_how, emit) => {
    await start();
    const release = await hold('stock');

    emit('sold');
    emit('reserved');
    await advance(100_000);
    await release();

    expect(handled).toEqual([1, 1]);
  });

  it('keeps the event of a method that it does not await', async () => {
    await start();
    const release = await hold('stock');

    void (async (): Promise<unknown> => await events.emitAsync('sold', { id: 1 }))();
    await advance(50_000);
    await release();

    expect(handled).toEqual([1]);
  });

  it.each(['sold', 'separate'])('keeps the event %s while it holds the key for long, and then throws', async (name) => {
    await start();

    const holding = watch(() =>
      locks.using('stock', async () => {
        void events.emitAsync(name, { id: 1 });
        await sleep(20_000);
        throw Object.assign(new Error('declined'), { code: 'DECLINED' });
      }),
    );
    await advance(20_100);

    expect([holding.outcome, handled]).toEqual(['DECLINED', [1]]);
    expect(warnings.filter((warning) => !warning.includes('does not seem to await'))).toEqual([]);
  });

  it.each(['forwarded', 'packed'])(
    'keeps the call that the listener of %s makes on its key, if it throws',
    async (name) => {
      await start();

      watch(() =>
        locks.using('stock', async () => {
          void events.emitAsync(name, { id: 1 });
          await sleep(2_000);
          throw new Error('declined');
        }),
      );
      await advance(2_100);

      expect([handled, logs]).toEqual([[1], []]);
    },
  );
});

it('refuses a nested call that a listener has given up on', async () => {
  await start();

  const hurrying = publish('hurried', { id: 1 });
  await advance(2_100);

  expect([hurrying.outcome, handled, logs]).toEqual([[undefined], [], ['Timeout has occurred']]);
});

describe('backpressure', () => {
  it.each(['sold', 'reserved', 'ordered'])('lasts for a whole burst of %s that keeps moving', async (name) => {
    await start();
    const ids = [1, 2, 3, 4, 5, 6];

    for (const id of ids.slice(0, -1)) events.emit(name, { id, workMs: 10_000 });
    const last = publishAsHolder(name, { id: 6 });
    await advance(49_000);
    expect(last.outcome).toBe('pending');
    await advance(2_000);

    expect([last.outcome, handled]).toEqual([[6], ids]);
    expect(logs).toEqual([]);
  });

  it('lasts while the ordinary calls ahead of the event keep starting', async () => {
    await start();

    for (const id of [1, 2, 3]) void locks.using('stock', () => handle({ id, workMs: 6_000 }));
    const selling = publishAsHolder('reserved', { id: 4 });
    await advance(18_100);

    expect([selling.outcome, handled, logs]).toEqual([[4], [1, 2, 3, 4], []]);
  });

  it('lasts while a listener runs', async () => {
    await start();

    const selling = publishAsHolder('reserved', { id: 1, workMs: 20_000 });
    await advance(20_100);

    expect([selling.outcome, logs]).toEqual([[1], []]);
  });
});

describe('two transfers in opposite directions, whose listeners lock the other account', () => {
  const transfer = (from: number, to: number) =>
    watch(() =>
      locks.using(`account:${String(from)}`, async () => {
        await sleep(10);
        await events.emitAsync('credited', { id: to });
        return 'done';
      }),
    );

  it.each([false, true])('both end, and both events are handled, with `checkOrder: %s`', async (checkOrder) => {
    await start({ checkOrder });

    const transfers = [transfer(1, 2), transfer(2, 1)];
    await advance(15_200);

    expect([transfers, handled.toSorted()]).toEqual([Array(2).fill({ outcome: 'done' }), [1, 2]]);
    expect(warnings).toEqual(checkOrder ? [expect.stringContaining('opposite orders')] : []);
  });
});

describe('during the shutdown and an outage', () => {
  async function startRequest(shutdown: LockModuleOptions['shutdown'], work: () => unknown) {
    const backend = memory();
    jest.spyOn(backend, 'acquire').mockRejectedValue(new LockBackendError('down', { outcome: 'not-applied' }));
    await start({ backend, shutdown });
    const handling = getResultOrCode(work);
    // NestJS closes its HTTP server in this step, which waits for the running requests.
    jest.spyOn(app as unknown as { dispose(): unknown }, 'dispose').mockImplementation(() => handling);
    return watch(() => handling);
  }

  it('a request that hides its `await` ends when `shutdown.drain` has passed too', async () => {
    const emit = () => lastValueFrom(from(events.emitAsync('reserved', { id: 1 })));
    const request = await startRequest({ drain: '20s' }, emit);

    await advance(40_500);
    const closing = app.close();
    await advance(20_900);
    expect(request.outcome).toBe('pending');
    await advance(1_000);

    expect(request.outcome).toBe('LOCK_TIMEOUT');
    await Promise.all([closing, advance(2_000)]);
  });

  it.each([
    ['sold', [undefined]],
    ['patient', [undefined]],
    ['reserved', 'LOCK_TIMEOUT'],
  ])('a request that awaits %s ends after `shutdown.wait`', async (name, outcome) => {
    const request = await startRequest({ wait: '3s', drain: 0 }, () => events.emitAsync(name, { id: 1 }));

    await advance(5_500);
    const closing = app.close();
    await advance(2_900);
    expect(request.outcome).toBe('pending');
    await advance(1_000);

    expect(request.outcome).toEqual(outcome);
    await Promise.all([closing, advance(2_000)]);
  });
});
