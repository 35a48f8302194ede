// The events of `@OnEvent` listeners and CQRS handlers wait for their lock, instead of being lost.
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { setImmediate } from 'node:timers/promises';
import { jest } from '@jest/globals';
import {
  type INestApplicationContext,
  Injectable,
  Logger,
  type OnApplicationShutdown,
  type Provider,
  Scope,
} from '@nestjs/common';
import { CqrsModule, EventBus, EventsHandler } from '@nestjs/cqrs';
import { EventEmitter2, EventEmitterModule, OnEvent } from '@nestjs/event-emitter';
import { Test } from '@nestjs/testing';
import {
  detached,
  LockBackendError,
  lockChannels,
  Locked,
  type LockModuleOptions,
  LockService,
  memory,
} from 'nestjs-locked';
import { type FakeLocks, provideFakeLocks } from 'nestjs-locked/testing';
import { FakeTransactionRunner } from '../../../lib/testing/fakes/fake-transactions.js';
import { Gate } from '../../support/gate.js';
import { boot, getResultOrCode, until } from '../../support/nest/application.js';

class Sold {
  constructor(readonly id: number) {}
}

let app: INestApplicationContext;
let handled: (number | string)[];
let errors: string[];
let work: (event: Sold) => Promise<unknown>;

const range = (length: number): number[] => Array.from({ length }, (_, index) => index);
const emitter = (): EventEmitter2 => app.get(EventEmitter2);
const locks = (): LockService => app.get(LockService);

async function handle(event: Sold): Promise<void> {
  await work(event);
  handled.push(event.id);
}

@Injectable()
class Listener {
  @OnEvent('sold')
  @OnEvent('sold-later', { async: true })
  @OnEvent('shop.*')
  @Locked('stock')
  async onSold(event: Sold): Promise<void> {
    await handle(event);
  }

  @Locked('stock')
  @OnEvent('undeclared')
  onUndeclared(event: Sold) {
    return handle(event);
  }

  @OnEvent('impatient')
  @Locked('stock', { onBusy: () => void handled.push('busy') })
  async onImpatient(event: Sold): Promise<void> {
    await handle(event);
  }

  @OnEvent('reentrant')
  @Locked('stock', { reentrant: true })
  async onReentrant(event: Sold): Promise<void> {
    await handle(event);
  }

  @OnEvent('limited')
  @Locked('seats', { permits: ({ id }: Sold) => id })
  async onLimited(event: Sold): Promise<void> {
    await handle(event);
  }

  @OnEvent('moved')
  @Locked(() => ['shelf', 'stock'])
  async onMoved(event: Sold): Promise<void> {
    await handle(event);
  }

  @OnEvent('ordered')
  @Locked(({ id }: Sold) => [`order:${String(id)}`, 'stock'])
  async onOrdered(event: Sold): Promise<void> {
    await handle(event);
  }

  @OnEvent('forwarded')
  async forward(event: Sold): Promise<unknown> {
    return await getResultOrCode(() => this.onSold(event));
  }
}

@Injectable({ scope: Scope.REQUEST })
class ScopedListener {
  @OnEvent('scoped')
  @Locked('stock')
  async onSold(event: Sold): Promise<void> {
    await handle(event);
  }
}

@EventsHandler(Sold)
class Handler {
  @Locked('stock')
  async handle(event: Sold): Promise<void> {
    await handle(event);
  }
}

async function start(options: Partial<LockModuleOptions> = {}, providers: Provider[] = []): Promise<void> {
  const imports = [EventEmitterModule.forRoot({ wildcard: true }), CqrsModule.forRoot()];
  const metadata = { imports, providers: [Listener, ScopedListener, Handler, ...providers] };
  app = await boot(metadata, { backend: memory(), ...options });

  // NestJS 11 takes longer to create the first request-scoped instance, so it would call the listener out of order.
  await emitter().emitAsync('scoped', new Sold(0));
  handled = [];
}

/** Resolves after the waits of the module's `wait` that began earlier have ended. */
async function outlastWait(): Promise<void> {
  await expect(detached(() => locks().acquire('stock', { wait: 80 }))).rejects.toMatchObject({ code: 'LOCK_TIMEOUT' });
}

beforeEach(() => {
  handled = [];
  errors = [];
  work = () => Promise.resolve();
  jest.spyOn(Logger.prototype, 'error').mockImplementation((message) => void errors.push(String(message)));
});

afterEach(async () => {
  await app.close();
  jest.restoreAllMocks();
});

it('events with different lists of keys wait for a common key without retries, and leave its quota to others', async () => {
  await start();
  const refusals: string[] = [];
  const onRefused = (event: unknown): void => void refusals.push((event as { code: string }).code);
  const lease = await locks().acquire('stock');
  subscribe(lockChannels.refused.name, onRefused);

  for (const id of range(1_100)) emitter().emit('ordered', new Sold(id));
  await outlastWait();
  await lease.release();
  await until(() => handled.length + errors.length >= 1_100);
  unsubscribe(lockChannels.refused.name, onRefused);

  expect([refusals, errors]).toEqual([['LOCK_TIMEOUT'], []]);
}, 60_000);

describe.each<[string, (event: Sold) => unknown]>([
  ['emit()', (event) => emitter().emit('sold', event)],
  ['emitAsync()', (event) => emitter().emitAsync('sold', event)],
  ['a listener with `async: true`', (event) => emitter().emit('sold-later', event)],
  ['a listener with a wildcard', (event) => emitter().emit('shop.sold', event)],
  ['a listener without a return type', (event) => emitter().emit('undeclared', event)],
  ['a request-scoped listener', (event) => emitter().emit('scoped', event)],
  ['a CQRS handler', (event) => app.get(EventBus).publish(event) as unknown],
])('the events of %s', (_kind, publish) => {
  const publishMany = (count: number): void => range(count).forEach((id) => void publish(new Sold(id)));

  it('are all handled in order, in a burst beyond the quota of callers', async () => {
    await start();

    publishMany(1_100);

    await until(() => handled.length + errors.length >= 1_100);
    expect([handled, errors]).toEqual([range(1_100), []]);
  });

  it.each([5, 1_100])('run before a later call on their key, in a burst of %i', async (count) => {
    await start();
    work = () => setImmediate();

    publishMany(count);
    // Some listeners are called in a later iteration of the event loop.
    await until(() => handled.length > 0);

    expect(await locks().using('stock', () => handled.length)).toBe(count);
  });

  it.each([0, 10])("outlast the module's `wait` of %i ms", async (wait) => {
    await start({ wait });
    const lease = await locks().acquire('stock');

    publishMany(3);
    await outlastWait();
    await lease.release();

    await until(() => handled.length + errors.length >= 3);
    expect([handled, errors]).toEqual([range(3), []]);
  });

  it('are handled before other modules shut down, if a running call publishes them', async () => {
    const database: OnApplicationShutdown = { onApplicationShutdown: () => void handled.push('database closes') };
    await start({ shutdown: { wait: 0 } }, [{ provide: 'database', useValue: database }]);
    work = () => setImmediate();

    const call = locks().using('order', async () => {
      for (let turn = 0; turn < 10; turn++) await setImmediate();
      publishMany(60);
    });
    await Promise.all([call, app.close()]);

    expect([handled, errors]).toEqual([[...range(60), 'database closes'], []]);
  });
});

describe('a direct call of a handler keeps its bounded wait', () => {
  it.each<[string, () => Promise<unknown>]>([
    ['for a listener', () => getResultOrCode(() => app.get(Listener).onSold(new Sold(1)))],
    ['for a CQRS handler', () => getResultOrCode(() => app.get(Handler).handle(new Sold(1)))],
    ['in the listener of another event', async () => (await emitter().emitAsync('forwarded', { id: 1 }))[0] as unknown],
  ])('%s', async (_caller, call) => {
    await start({ wait: 10 });

    const result = await locks().using('stock', () => detached(call));

    expect(result).toBe('LOCK_TIMEOUT');
  });
});

describe('a handler of local events', () => {
  it("applies `onBusy` after the module's `wait`", async () => {
    await start({ wait: 10 });

    await locks().using('stock', () => detached(() => emitter().emitAsync('impatient', new Sold(1))));

    expect([handled, errors]).toEqual([['busy'], []]);
  });

  it("outlasts the module's `wait` while its publisher holds another key", async () => {
    await start({ wait: 10 });
    const lease = await locks().acquire('stock');

    const publishing = locks().using('order', () => emitter().emitAsync('sold', new Sold(1)));
    await outlastWait();
    await lease.release();
    await publishing;

    expect([handled, errors]).toEqual([[1], []]);
  });

  it('keeps the order of events with a list of keys, one of which is busy', async () => {
    await start();
    const lease = await locks().acquire('stock');

    for (const id of range(10)) emitter().emit('moved', new Sold(id));
    await outlastWait();
    await lease.release();

    await until(() => handled.length + errors.length >= 10);
    expect([handled, errors]).toEqual([range(10), []]);
  });

  it('does not run if its `permits` function gives an invalid limit', async () => {
    await start();

    await emitter().emitAsync('limited', new Sold(0));

    expect([handled, errors]).toEqual([[], [expect.stringContaining('permits')]]);
  });

  it('outlasts an outage of the backend', async () => {
    const backend = memory();
    await start({ backend, wait: 10 });
    const outage = jest
      .spyOn(backend, 'acquire')
      .mockRejectedValue(new LockBackendError('down', { outcome: 'not-applied' }));
    jest.spyOn(Logger.prototype, 'warn').mockReturnValue(undefined);

    for (const id of range(3)) emitter().emit('sold', new Sold(id));
    await expect(locks().acquire('other', { wait: 80 })).rejects.toBeInstanceOf(LockBackendError);
    outage.mockRestore();

    await until(() => handled.length + errors.length >= 3);
    expect([handled, errors]).toEqual([range(3), []]);
  });

  it.each(['emit', 'emitAsync'] as const)(
    'waits for a publisher that holds its key, and does not await %s()',
    async (emit) => {
      await start({ wait: 10 });

      await locks().using('stock', async () => {
        void emitter()[emit]('sold', new Sold(1));
        await outlastWait();
        handled.push('publisher ends');
      });

      await until(() => handled.length + errors.length >= 2);
      expect([handled, errors]).toEqual([['publisher ends', 1], []]);
    },
  );

  it.each<[string, () => Promise<unknown>]>([
    ['under emitAsync()', () => emitter().emitAsync('sold', new Sold(2))],
    [
      'with `reentrant: true`',
      async () => {
        emitter().emit('reentrant', new Sold(2));
        await until(() => handled.length > 0);
      },
    ],
  ])('joins its publisher %s, ahead of the events that wait for it', async (_how, publish) => {
    await start();

    await locks().using('stock', async () => {
      emitter().emit('sold', new Sold(1));
      await publish();
    });

    await until(() => handled.length === 2);
    expect(handled).toEqual([2, 1]);
  });

  it.each(['awaits', 'does not await'])('handles a burst in order from a holder that %s emitAsync()', async (how) => {
    await start();

    await locks().using('stock', async () => {
      const events = range(1_100).map((id) => emitter().emitAsync('sold', new Sold(id)));
      await (how === 'awaits' ? Promise.all(events) : setImmediate());
    });

    await until(() => handled.length + errors.length >= 1_100);
    expect([handled, errors]).toEqual([range(1_100), []]);
  });

  it('gets the events that a handler publishes during the shutdown', async () => {
    await start({ shutdown: { wait: 0 } });
    work = async ({ id }) => {
      await setImmediate();
      if (id < 4) emitter().emit('sold-later', new Sold(id + 1));
    };

    emitter().emit('sold', new Sold(0));
    await app.close();

    expect([handled, errors]).toEqual([range(5), []]);
  });

  it('gets the events that a shutdown hook publishes', async () => {
    const publish = (): void => range(5).forEach((id) => emitter().emit('sold', new Sold(id)));
    await start({ shutdown: { wait: 0 } }, [{ provide: 'hook', useValue: { onApplicationShutdown: publish } }]);
    work = () => setImmediate();
    // The emitter removes its listeners in a hook of its own, which comes first on some versions of NestJS.
    jest.spyOn(emitter(), 'removeAllListeners').mockReturnThis();

    await app.close();

    expect([handled, errors]).toEqual([range(5), []]);
  });

  it('cannot delay the shutdown beyond `shutdown.drain`, which counts the dropped events', async () => {
    await start({ shutdown: { drain: 20 } });
    work = () => new Gate().opened;

    for (const id of range(4)) emitter().emit('sold', new Sold(id));
    await app.close();

    expect(errors).toContainEqual(expect.stringMatching(/^Listener.onSold: 3 messages dropped.*LOCK_SHUTDOWN/));
  });
});

describe('with fake locks', () => {
  @Injectable()
  class TransactionalListener {
    @OnEvent('transactional')
    @Locked('stock', { transaction: true })
    async onSold(event: Sold): Promise<void> {
      await handle(event);
    }
  }

  let fake: FakeLocks;

  beforeEach(async () => {
    fake = provideFakeLocks();
    const providers = [Listener, TransactionalListener, ...fake.providers];
    app = await (
      await Test.createTestingModule({ imports: [EventEmitterModule.forRoot()], providers }).compile()
    ).init();
  });

  it('a listener with `transaction` handles a burst in order', async () => {
    for (const id of range(1_100)) emitter().emit('transactional', new Sold(id));

    await until(() => handled.length + errors.length >= 1_100);
    expect([handled, errors]).toEqual([range(1_100), []]);
  });

  it('a listener whose transaction fails to begin is not overtaken, and no other transaction begins meanwhile', async () => {
    jest.spyOn(Logger.prototype, 'warn').mockReturnValue(undefined);
    const begin = jest.spyOn(FakeTransactionRunner.prototype, 'run').mockRejectedValueOnce(new Error('no connection'));

    for (const id of range(5)) emitter().emit('transactional', new Sold(id));

    await until(() => handled.length + errors.length >= 5);
    expect([handled, errors, begin.mock.calls.length]).toEqual([range(5), [], 6]);
  });

  it('a listener does not wait for a key that the test has marked as busy', async () => {
    fake.busy('stock');

    await emitter().emitAsync('sold', new Sold(1));
    await emitter().emitAsync('impatient', new Sold(2));

    expect([handled, errors]).toEqual([['busy'], [expect.stringMatching(/busy|held/)]]);
  });
});
