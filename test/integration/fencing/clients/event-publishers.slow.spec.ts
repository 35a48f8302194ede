// A publisher that awaits `emitAsync()` in a transaction on PostgreSQL, while the key of its listener is stuck. The specs
// shorten the wait of 15 s as the shutdown does, with `quiesce()`.
import { setTimeout } from 'node:timers/promises';
import { jest } from '@jest/globals';
import { type INestApplicationContext, Injectable, Logger } from '@nestjs/common';
import { EventEmitter2, EventEmitterModule, OnEvent } from '@nestjs/event-emitter';
import { DataSource } from 'typeorm';
import { afterCommit, Locked, LockService, memory } from 'nestjs-locked';
import { DEFAULT_BACKEND } from '../../../../lib/nest/metadata/default-backend.js';
import { getLocker } from '../../../../lib/nest/service/lock.service.js';
import { captureWarnings } from '../../../support/capture-warnings.js';
import { listClients, useBank } from '../../../support/fencing/bank.fixture.js';
import { openClient } from '../../../support/fencing/open-client.mjs';
import { Gate } from '../../../support/gate.js';
import { boot, getResultOrCode, until } from '../../../support/nest/application.js';

interface Sale {
  readonly id: string;
  readonly context?: unknown;
}

const POOL_SIZE = 3;
const handled: string[] = [];

@Injectable()
class Shop {
  @OnEvent('sold')
  @Locked('stock:<sale.id>')
  async onSold(sale: Sale): Promise<void> {
    handled.push(await Promise.resolve(sale.id));
  }

  @OnEvent('booked')
  @Locked('stock:<sale.id>', { transaction: true })
  async onBooked(sale: Sale): Promise<void> {
    afterCommit(() => handled.push(`${sale.id} committed`));
    handled.push(await Promise.resolve(sale.id));
  }

  @Locked('order:<id>', { transaction: true })
  async fenced(id: string, work: () => Promise<unknown>): Promise<unknown> {
    return await work().then(() => id);
  }
}

const bank = useBank('postgres');
captureWarnings();
let app: INestApplicationContext;
let dataSource: DataSource;

const emit = (name: string, sale: Sale): Promise<unknown> => app.get(EventEmitter2).emitAsync(name, sale);

const shortenWait = (): void => getLocker(app.get(LockService), DEFAULT_BACKEND, 'this spec')?.quiesce(1_000);

/** Publishes while the listener's key is held. Returns the publisher's outcome, and what has run after the release. */
async function publishWhileHeld(id: string, publish: () => unknown): Promise<[unknown, string[]]> {
  const locks = app.get(LockService);
  const lease = await locks.acquire(`stock:${id}`);
  const outcome = await getResultOrCode(publish);
  await lease.release();
  await locks.using(`stock:${id}`, () => undefined);
  return [outcome, handled.filter((each) => each === id)];
}

beforeAll(async () => {
  dataSource = await new DataSource({ type: 'postgres', url: bank.url, poolSize: POOL_SIZE }).initialize();
  const providers = [Shop, { provide: DataSource, useValue: dataSource }];
  app = await boot({ imports: [EventEmitterModule.forRoot()], providers });
  shortenWait();
});

beforeEach(() => {
  for (const level of ['warn', 'error'] as const) jest.spyOn(Logger.prototype, level).mockReturnValue(undefined);
});

afterAll(async () => {
  await app.close();
  await dataSource.destroy();
  jest.restoreAllMocks();
});

it("rejects in the transaction of every client whose object is in the event, and not for the client's own", async () => {
  const names = [...listClients('postgres'), 'postgres.js'];

  const outcomes = await Promise.all(
    names.map(async (name, index) => {
      const client = await openClient(name, bank.url, 2);
      const [inside, outside] = [`inside-${String(index)}`, `outside-${String(index)}`];
      // Behind a callback, only the event shows the transaction.
      const publish = (tx: unknown) =>
        new Promise((resolve, reject) => {
          const awaiting = async (): Promise<unknown> => await emit('sold', { id: inside, context: { tx } });
          awaiting().then((result) => resolve(result), reject);
        });

      try {
        return await Promise.all([
          publishWhileHeld(inside, () => client.transactions.transaction(publish)),
          publishWhileHeld(outside, () => emit('sold', { id: outside, context: client.transactions.client })),
        ]);
      } finally {
        await client.close();
      }
    }),
  );

  const expected = (index: number) => [
    ['LOCK_TIMEOUT', []],
    [[undefined], [`outside-${String(index)}`]],
  ];
  expect(names.map((name, index) => [name, outcomes[index]])).toEqual(
    names.map((name, index) => [name, expected(index)]),
  );
});

for (const name of listClients('postgres').filter((each) => /Prisma|MikroORM|cls/.test(each))) {
  it(`rejects in a transaction of ${name} that is not in the event`, async () => {
    const id = name.replaceAll(' ', '-').toLowerCase();
    const client = await openClient(name, bank.url, 2);
    const options = { backend: memory(), transactions: client.transactions };
    const outerApp = app;
    app = await boot({ imports: [EventEmitterModule.forRoot()], providers: [Shop] }, options);
    shortenWait();

    try {
      const publish = () => client.transactions.transaction(async () => await emit('sold', { id }));
      expect(await publishWhileHeld(id, publish)).toEqual(['LOCK_TIMEOUT', []]);
    } finally {
      await app.close();
      await client.close();
      app = outerApp;
    }
  });
}

describe('with TypeORM', () => {
  it("frees the row and the connections that the key's holder needs, and rolls back", async () => {
    const holding = new Gate();
    const holder = app.get(LockService).using('stock:row', async () => {
      await holding.pass();
      await dataSource.query('UPDATE accounts SET balance = balance + 1');
    });
    await holding.entered;

    let written = 0;
    const publish = (id: number) =>
      dataSource.transaction(async (manager) => {
        await manager.query('UPDATE accounts SET balance = 0 WHERE id = $1', [id]);
        if (++written === POOL_SIZE) holding.open();
        await emit('sold', { id: 'row' });
      });
    const outcomes = await Promise.all([1, 2, 3].map((id) => getResultOrCode(() => publish(id))));
    await holder;

    expect([outcomes, await bank.balances()]).toEqual([Array(3).fill('LOCK_TIMEOUT'), [101, 101, 101]]);
    expect(handled).not.toContain('row');
  });

  it('withdraws the event from a listener that has its lock, and waits for a connection', async () => {
    const begun = new Gate();
    let count = 0;
    const publish = (id: string) =>
      dataSource.transaction(async () => {
        if (++count === POOL_SIZE) begun.open();
        await begun.opened;
        await emit('booked', { id });
      });
    const ids = ['pool-1', 'pool-2', 'pool-3'];

    const outcomes = await Promise.all(ids.map((id) => getResultOrCode(() => publish(id))));
    for (const id of ids) await app.get(LockService).using(`stock:${id}`, () => undefined);

    // The first rollback frees a connection, so a later listener may start in time.
    expect(outcomes).toContain('LOCK_TIMEOUT');
    expect(ids.map((id) => handled.includes(id))).toEqual(outcomes.map((outcome) => outcome !== 'LOCK_TIMEOUT'));
  });

  it("rejects in a query runner's transaction and in a fenced one, and goes on outside a transaction", async () => {
    const runner = dataSource.createQueryRunner();
    await runner.startTransaction();

    const outcomes = await Promise.all([
      publishWhileHeld('runner', () => emit('sold', { id: 'runner', context: runner.manager })),
      publishWhileHeld('fenced', () => app.get(Shop).fenced('a', () => emit('sold', { id: 'fenced' }))),
      publishWhileHeld('outside', () => emit('booked', { id: 'outside', context: dataSource.manager })),
    ]);
    await runner.rollbackTransaction();
    await runner.release();

    expect(outcomes).toEqual([
      ['LOCK_TIMEOUT', []],
      ['LOCK_TIMEOUT', []],
      [[undefined], ['outside']],
    ]);
    await until(() => handled.includes('outside committed'));
  });

  it('keeps the events that an open transaction does not await', async () => {
    const outlastWait = () => setTimeout(1_600);
    const publishLater = async (id: string): Promise<unknown> => await emit('sold', { id });

    const outcomes = await Promise.all([
      publishWhileHeld('void', () =>
        dataSource.transaction(async (manager) => {
          void emit('sold', { id: 'void', context: manager });
          await outlastWait();
        }),
      ),
      publishWhileHeld('method', () =>
        app.get(Shop).fenced('b', async () => {
          void publishLater('method');
          await outlastWait();
        }),
      ),
    ]);

    expect(outcomes).toEqual([
      [undefined, ['void']],
      ['b', ['method']],
    ]);
  });
});
