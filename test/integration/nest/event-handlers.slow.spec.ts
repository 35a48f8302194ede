import { setImmediate, setTimeout } from 'node:timers/promises';
import { type INestApplicationContext, Injectable, type Provider, Scope, type Type } from '@nestjs/common';
import { CommandHandler, CqrsModule, EventBus, EventsHandler, ofType, Saga } from '@nestjs/cqrs';
import { EventEmitter2, EventEmitterModule, OnEvent } from '@nestjs/event-emitter';
import { Test } from '@nestjs/testing';
import { map, type Observable } from 'rxjs';
import { currentLease, detached, findCurrentLease, Locked, LockService, memory } from 'nestjs-locked';
import { provideFakeLocks } from 'nestjs-locked/testing';
import { MemoryBackend } from '../../../lib/backends/memory/memory.backend.js';
import { systemClock } from '../../../lib/core/time/clock.js';
import { captureWarnings } from '../../support/capture-warnings.js';
import { delayReply, FaultyBackend } from '../../support/core/faulty-backend.js';
import { Gate } from '../../support/gate.js';
import { boot, getResultOrCode, until } from '../../support/nest/application.js';

const KEY = 'account:1';

@Injectable()
class Bank {
  balance = 100;
  readonly tokens: bigint[] = [];
  /** The number of fees that were requested, which may still be waiting for the lock. */
  requested = 0;
  charged = 0;
  pause = (): Promise<void> => setImmediate();

  /** Publishes an event between its read and its write, and gives the handler time to run. */
  @Locked(KEY)
  async withdraw(publish: () => unknown): Promise<void> {
    this.tokens.push(currentLease().token);
    const before = this.balance;
    await publish();
    await until(() => this.requested > 0);
    for (let turn = 0; turn < 5; turn++) await setImmediate();
    this.balance = before - 30;
  }

  chargeFee(): Promise<void> {
    this.requested++;
    return this.charge();
  }

  @Locked(KEY)
  async charge(): Promise<void> {
    this.tokens.push(currentLease().token);
    const before = this.balance;
    await this.pause();
    this.balance = before - 1;
    this.charged++;
  }
}

function createListener(options?: Parameters<typeof OnEvent>[1], scope = Scope.DEFAULT): Type {
  @Injectable({ scope })
  class Listener {
    constructor(private readonly bank: Bank) {}

    @OnEvent('withdrawal', options)
    async onWithdrawal(): Promise<void> {
      await this.bank.chargeFee();
    }
  }
  return Listener;
}

class Withdrawn {
  readonly amount = 30;
}

class ChargeFee {
  readonly amount = 1;
}

@EventsHandler(Withdrawn)
class FeeEventHandler {
  constructor(private readonly bank: Bank) {}

  handle(): Promise<void> {
    return this.bank.chargeFee();
  }
}

@CommandHandler(ChargeFee)
class FeeSaga {
  constructor(private readonly bank: Bank) {}

  @Saga()
  fees = (events: Observable<object>) =>
    events.pipe(
      ofType(Withdrawn),
      map(() => new ChargeFee()),
    );

  execute(): Promise<void> {
    return this.bank.chargeFee();
  }
}

describe('event handlers that start under a lock', () => {
  const warnings = captureWarnings();
  let app: INestApplicationContext;
  let events: EventEmitter2;
  let locks: LockService;

  const start = async (providers: Provider[] = [], options = {}): Promise<Bank> => {
    const imports = [EventEmitterModule.forRoot(), CqrsModule.forRoot()];
    app = await boot({ imports, providers: [Bank, ...providers] }, { backend: memory(), ...options });
    [events, locks] = [app.get(EventEmitter2), app.get(LockService)];
    return app.get(Bank);
  };
  const emit = () => events.emit('withdrawal', {});
  const emitAsync = () => events.emitAsync('withdrawal', {});
  const publish = (): unknown => app.get(EventBus).publish(new Withdrawn());
  /** Runs `listener` under `emit()`, and returns its result or error code. */
  const runInListener = (listener: () => unknown): Promise<unknown> =>
    new Promise((resolve) => {
      events.once('event', () => resolve(getResultOrCode(listener)));
      events.emit('event');
    });

  afterEach(() => app.close());

  it('runs a @Locked listener after the publisher, so that no update is lost', async () => {
    @Injectable()
    class Fees {
      constructor(private readonly bank: Bank) {}

      @OnEvent('withdrawal', { async: true })
      @Locked(KEY)
      async chargeFee(): Promise<void> {
        this.bank.balance -= 1;
        this.bank.charged++;
        await setImmediate();
      }
    }
    const bank = await start([Fees]);
    await bank.withdraw(() => [emit(), bank.requested++]);
    await until(() => bank.charged === 1);
    expect([bank.balance, warnings]).toEqual([69, []]);
  });

  it.each<[string, Type, () => unknown]>([
    ['a listener under emit()', createListener(), emit],
    ['an async listener under emit()', createListener({ async: true }), emit],
    ['a promisified listener under emit()', createListener({ async: true, promisify: true }), emit],
    ['a request-scoped listener under emit()', createListener({}, Scope.REQUEST), emit],
    ['an async listener under emitAsync()', createListener({ async: true }), emitAsync],
    ['a nextTick listener under emitAsync()', createListener({ nextTick: true }), emitAsync],
    ['a prepended async listener under emitAsync()', createListener({ async: true, prependListener: true }), emitAsync],
    ['a CQRS event handler', FeeEventHandler, publish],
    ['a command of a CQRS saga', FeeSaga, publish],
  ])('makes the locked calls of %s wait for the lock', async (_, handler, send) => {
    const bank = await start([handler]);
    await bank.withdraw(send);
    await until(() => bank.charged === 1);
    expect([bank.balance, new Set(bank.tokens).size, warnings]).toEqual([69, 2, []]);
  });

  it.each<[string, Type]>([
    ['a listener', createListener()],
    ['a promisified listener', createListener({ async: true, promisify: true })],
    ['a request-scoped async listener', createListener({ async: true }, Scope.REQUEST)],
  ])('lets %s that emitAsync() waits for join the lease, without a warning', async (_, handler) => {
    const bank = await start([handler]);
    await bank.withdraw(emitAsync);
    expect([bank.charged, new Set(bank.tokens).size, warnings]).toEqual([1, 1, []]);
  });

  it('treats listeners in the same way with fake locks', async () => {
    const providers = [Bank, createListener(), ...provideFakeLocks().providers];
    app = await (
      await Test.createTestingModule({ imports: [EventEmitterModule.forRoot()], providers }).compile()
    ).init();
    events = app.get(EventEmitter2);
    const bank = app.get(Bank);
    await bank.withdraw(emit);
    await until(() => bank.charged === 1);
    expect(bank.balance).toBe(69);
  });

  it("keeps the publisher's lease available to currentLease(), except inside detached()", async () => {
    await start();
    await locks.using(KEY, async (lease) => {
      expect(await runInListener(() => currentLease())).toBe(lease);
      expect(await runInListener(() => locks.using('other', () => currentLease(KEY)))).toBe(lease);
      expect(await runInListener(() => detached(findCurrentLease))).toBeUndefined();
    });
  });

  it('lets a listener join its own lease', async () => {
    await start();
    const nested = () => locks.using(KEY, (outer) => locks.using(KEY, (inner) => inner.token === outer.token));
    const { result } = await locks.using(KEY, () => ({ result: runInListener(nested) }));
    expect([await result, warnings]).toEqual([true, []]);
  });

  it('still removes an async listener with off()', async () => {
    await start();
    const listener = (): void => undefined;
    events.on('event', listener, { async: true });
    events.off('event', listener);
    expect(events.listenerCount('event')).toBe(0);
  });

  it("takes none of a listener's other keys while it waits for the publisher", async () => {
    await start([], { wait: '1h' });
    const order: string[] = [];
    const { listener } = await locks.using(KEY, async () => {
      const call = runInListener(() => locks.using(['a', KEY], () => order.push('listener')));
      await until(async () => (await locks.inspect(KEY)).waiters.length > 0);
      await locks.using('a', () => order.push('publisher'));
      return { listener: call };
    });
    await listener;
    expect([order, warnings]).toEqual([['publisher', 'listener'], []]);
  });

  it('separates an async listener that was added with once()', async () => {
    const bank = await start();
    events.once('withdrawal', () => void bank.chargeFee(), { async: true });
    await bank.withdraw(emitAsync);
    await until(() => bank.charged === 1);
    expect([bank.balance, warnings]).toEqual([69, []]);
  });

  it.each(['before', 'during'])('finishes a listener whose event is emitted %s the shutdown', async (when) => {
    let chargedAtShutdown: number | undefined;
    const database = { onApplicationShutdown: () => void (chargedAtShutdown = bank.charged) };
    const bank = await start([createListener(), { provide: 'database', useValue: database }], {
      shutdown: { wait: 1 },
    });
    bank.pause = () => setTimeout(50);
    const gate = new Gate();
    const withdrawal = bank.withdraw(async () => {
      if (when === 'before') emit();
      await gate.pass();
      if (when === 'during') emit();
      // Outlasts `shutdown.wait`.
      await setTimeout(200);
    });
    await gate.entered;
    const closing = app.close();
    await setTimeout(20);
    gate.open();
    await Promise.all([withdrawal, closing]);
    expect([bank.balance, chargedAtShutdown, warnings]).toEqual([69, 1, []]);
  });

  it('finishes a listener with several keys during the shutdown, on a slow backend', async () => {
    const backend = new FaultyBackend(systemClock, new MemoryBackend());
    backend.always.acquire = backend.always.release = delayReply(20);
    await start([], { backend });
    const gate = new Gate();
    const publisher = locks.using(KEY, async () => {
      await gate.pass();
      return [runInListener(() => locks.using(['a', KEY], () => 'ran'))];
    });
    await gate.entered;
    const closing = app.close();
    await setTimeout(20);
    gate.open();
    expect(await Promise.all([...(await publisher), closing])).toEqual(['ran', undefined]);
  });

  it('makes acquire() and once() in a listener wait for the publisher', async () => {
    await start();
    const results = await locks.using(KEY, () => [
      runInListener(async () => (await (await locks.acquire(KEY)).release()).released),
      runInListener(() => locks.once(KEY, () => 'ran')),
    ]);
    expect(await Promise.all(results)).toEqual([true, 'ran']);
  });

  describe('if the publisher waits for the listener in another way', () => {
    it.each([
      ['one key', [KEY], { wait: 20 }, 'LOCK_TIMEOUT'],
      ['`wait: 0`', [KEY], { wait: 0 }, 'LOCK_BUSY'],
      ["`onBusy: 'skip'`", [KEY], { wait: 20, onBusy: 'skip' }, undefined],
      ['several keys', ['a', KEY, 'z'], { wait: 20 }, 'LOCK_TIMEOUT'],
    ])('does not join at the end of the wait with %s', async (_, keys, options, outcome) => {
      await start();
      const call = () => locks.using(keys, options as object, () => 'ran');
      expect(await locks.using(KEY, () => runInListener(call))).toBe(outcome);
    });

    it('joins immediately with `reentrant: true`, also as a module default', async () => {
      await start([], { reentrant: true, wait: '1h' });
      await locks.using(KEY, async ({ token }) => {
        expect(await runInListener(() => locks.using(KEY, (lease) => lease.token))).toBe(token);
      });
      expect(warnings).toEqual([]);
    });

    it('never joins with `reentrant: false`', async () => {
      await start();
      const call = () => locks.using(KEY, { wait: 20, reentrant: false }, () => 'ran');
      expect(await locks.using(KEY, () => runInListener(call))).toBe('LOCK_TIMEOUT');
    });

    it("only warns if the listener waits for the publisher's key in the wrong order", async () => {
      await start();
      await locks.using(KEY, () => locks.using('b', () => undefined));
      const call = () => locks.using('b', () => locks.using(KEY, () => 'ran'));
      const { result } = await locks.using(KEY, async () => {
        const listener = runInListener(call);
        await until(async () => (await locks.inspect(KEY)).waiters.length > 0);
        return { result: listener };
      });
      expect([await result, warnings]).toEqual(['ran', [expect.stringContaining('opposite orders')]]);
      await locks.using(KEY, () => locks.using('b', () => undefined));
    });
  });
});
