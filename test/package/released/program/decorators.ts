// `@Locked` with its keys and options, in a module with several backends and a preset.
import { deepEqual, equal, ok, rejects, throws } from 'node:assert/strict';
import { Injectable, Module, Scope } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import type { Job } from 'bullmq';
import { Long, ObjectId } from 'mongodb';
import {
  currentLease,
  formatKey,
  InjectLocks,
  LockBusyError,
  Locked,
  LockKey,
  LockKeyError,
  LockModule,
  LockService,
  LockTimeoutError,
  memory,
  postponeWhenBusy,
} from 'nestjs-locked';
import { lastValueFrom, map, type Observable, of, timer } from 'rxjs';
import { createUnavailableBackend, MEMORY_URL, NEST_OPTIONS } from './support.js';

/** The members of a BullMQ job that `postponeWhenBusy()` uses. */
type QueuedJob = Pick<Job, 'token' | 'moveToDelayed'>;

@Injectable()
class Orders {
  #isPaid = false;

  constructor(
    readonly locks: LockService,
    @InjectLocks('ledger') readonly ledger: LockService,
  ) {}

  @Locked('order:<id>')
  async holdsKey(id: string | number | bigint | Long | ObjectId): Promise<boolean> {
    return currentLease().key === formatKey`order:${id}`;
  }

  @Locked(['account:<from.id>', 'account:<to>'], { backend: 'ledger', wait: 0 })
  async transfer(from: { id: string }, @LockKey('to') target: string): Promise<string> {
    return `${from.id} to ${target}`;
  }

  @Locked((id: string) => formatKey`sync:${id}`, { wait: 0, onBusy: 'skip' })
  async sync(id: string): Promise<string | undefined> {
    return id;
  }

  @Locked('sync:<0>', { wait: 0, onBusy: (error, id: string) => `${id}: ${error.code}` })
  async load(id: string): Promise<string> {
    return id;
  }

  @Locked('thumbnail:<id>', { backend: 'down', wait: 0, onUnavailable: () => 'placeholder.png' })
  async render(id: string): Promise<string> {
    return `${id}.png`;
  }

  @Locked('sync:1', { preset: 'quick' })
  async build(): Promise<void> {}

  @Locked('sync:1', { preset: 'quick', wait: 20 })
  async buildSoon(): Promise<void> {}

  @Locked('sync:1', postponeWhenBusy('1m'))
  async process(_job: QueuedJob): Promise<void> {}

  @Locked('catalog', { mode: 'shared', wait: 0 })
  async readCatalog(): Promise<string> {
    return 'read';
  }

  @Locked('partner:<name>', { permits: (name: string) => name.length, wait: 0 })
  async callPartner(name: string): Promise<string> {
    return name;
  }

  @Locked('payment')
  async pay(): Promise<Observable<string>> {
    if (this.#isPaid) return of('already paid');
    return timer(1).pipe(
      map(() => {
        this.#isPaid = true;
        return 'paid';
      }),
    );
  }
}

class Exporter {
  @Locked('export', { backend: 'ledger' })
  async run(): Promise<string> {
    return currentLease().key;
  }
}

@Module({
  imports: [
    LockModule.forRootAsync({
      names: ['default', 'ledger', 'down'],
      useFactory: () => ({
        backends: {
          default: memory({ singleProcess: true }),
          ledger: { backend: MEMORY_URL, wait: '3s', quota: { held: 50 }, operationTimeout: '3s' },
          down: createUnavailableBackend(),
        },
        namespace: 'shop',
        presets: { quick: { wait: 0, lease: '10s', minHold: 0, maxHold: '1m', warnAfter: '30s' } },
        quota: { waiting: 100, waitingPerKey: 10 },
        shutdown: { wait: 100, drain: '1s' },
      }),
    }),
  ],
  providers: [Orders, { provide: Exporter, scope: Scope.TRANSIENT, useFactory: () => new Exporter() }],
})
class AppModule {}

export async function useDecorators(): Promise<void> {
  const app = await NestFactory.createApplicationContext(AppModule, NEST_OPTIONS);
  const orders = app.get(Orders);

  await useKeys(orders);
  await useBusyKey(orders);
  await useSharedLocks(orders);
  equal(await orders.render('7'), 'placeholder.png');
  equal(await (await app.resolve(Exporter)).run(), 'export');

  const pay = async (): Promise<string> => await lastValueFrom(await orders.pay());
  deepEqual(await Promise.all([pay(), pay(), pay()]), ['paid', 'already paid', 'already paid']);
  await app.close();
}

async function useKeys(orders: Orders): Promise<void> {
  for (const id of ['a', 'a:b', 7, 7n, Long.fromString('9007199254740993'), new ObjectId()]) {
    ok(await orders.holdsKey(id));
  }
  equal(formatKey`order:${7}`, 'order:7');
  throws(() => formatKey`order:${''}`, LockKeyError);

  equal(await orders.transfer({ id: 'a' }, 'b'), 'a to b');
  await rejects(orders.transfer({ id: 'a' }, ''), LockKeyError);

  const lease = await orders.ledger.acquire('account:b');
  await rejects(orders.transfer({ id: 'a' }, 'b'), LockBusyError);
  equal(await orders.locks.on('ledger').tryAcquire('account:b'), undefined);
  await lease.release();
}

async function useBusyKey(orders: Orders): Promise<void> {
  const moves: [isLater: boolean, token: string | undefined][] = [];
  const job: QueuedJob = {
    token: 'worker-1',
    moveToDelayed: async (timestamp, token) => void moves.push([timestamp > Date.now(), token]),
  };

  const lease = await orders.locks.acquire('sync:1');
  deepEqual([await orders.sync('1'), await orders.load('1')], [undefined, '1: LOCK_BUSY']);
  await rejects(orders.build(), LockBusyError);
  await rejects(orders.buildSoon(), LockTimeoutError);
  await rejects(orders.process(job), { name: 'DelayedError' });
  await lease.release();

  deepEqual([await orders.sync('1'), await orders.load('1')], ['1', '1']);
  await orders.process(job);
  deepEqual(moves, [[true, 'worker-1']]);
}

async function useSharedLocks(orders: Orders): Promise<void> {
  const leases = [
    await orders.locks.acquire('catalog', { mode: 'shared' }),
    await orders.locks.acquire('partner:ab', { permits: 2 }),
    await orders.locks.acquire('partner:a', { permits: 1 }),
  ];
  equal(await orders.readCatalog(), 'read');
  equal(await orders.callPartner('ab'), 'ab');
  await rejects(orders.callPartner('a'), LockBusyError);
  for (const lease of leases) await lease.release();
}
