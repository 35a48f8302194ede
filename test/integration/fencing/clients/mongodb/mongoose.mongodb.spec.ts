import { jest } from '@jest/globals';
import { type INestApplicationContext, Injectable, Module } from '@nestjs/common';
import { EventEmitter2, EventEmitterModule } from '@nestjs/event-emitter';
import { type ClientSession, type Connection, mongo, Schema } from 'mongoose';
import { afterCommit, Locked, memory } from 'nestjs-locked';
import { clsTransactions, currentTransaction, fencedTransaction, mongooseTransactions } from 'nestjs-locked/fencing';
import { Gate } from '../../../../support/gate.js';
import { boot } from '../../../../support/nest/application.js';
import { MongodbReplicaSet } from '../../../../support/servers/mongodb-replica-set.js';
import { useFencing } from './fencing.fixture.js';
import { refusalOf } from '../../../../support/refusal-of.js';

@Injectable()
class Shop {
  @Locked('sku:lamp', { transaction: true })
  async sell(work: () => Promise<unknown>): Promise<unknown> {
    return await work();
  }
}

@Injectable()
class Seats {
  @Locked('seat')
  async book(): Promise<void> {
    await Promise.resolve();
  }
}

@Module({})
class DatabaseModule {}

describe('Mongoose', () => {
  const fixture = useFencing(() => MongodbReplicaSet.start({ members: 1 }));
  let app: INestApplicationContext | undefined;
  const decrement = (connection: Connection, session: ClientSession) =>
    (connection.models['Stock'] ?? connection.model('Stock', new Schema({ _id: String, remaining: Number }), 'stock'))
      .updateOne({ _id: 'lamp' }, { $inc: { remaining: -1 } }, { session })
      .exec();

  afterEach(async () => {
    jest.restoreAllMocks();
    await app?.close();
    app = undefined;
  });

  it('runs `transaction: true` in a session that commits, rolls back, and cannot be nested', async () => {
    const connection = fixture.connectMongoose();
    app = await boot({ providers: [Shop] }, { backend: memory(), transactions: mongooseTransactions(connection) });
    const shop = app.get(Shop);
    const sell = () => decrement(connection, currentTransaction(connection));
    await shop.sell(sell);
    await expect(shop.sell(() => sell().then(() => Promise.reject(new Error('declined'))))).rejects.toThrow('declined');
    await expect(connection.transaction(() => shop.sell(sell))).rejects.toThrow(/already open on this client/);
    expect(await fixture.remaining()).toBe(9);
  });

  it.each<[object, number, string]>([
    [{}, 10, 'declined'],
    [{ session: undefined }, 10, 'wrote outside its fenced transaction'],
    [{ session: null }, 9, 'declined'],
  ])(
    'with transactionAsyncLocalStorage, a write with %p leaves %i after a rollback',
    async (options, remaining, error) => {
      const connection = fixture.connectMongoose({ transactionAsyncLocalStorage: true });
      const Stock = connection.model('Stock', new Schema({ _id: String, remaining: Number }), 'stock');
      app = await boot({ providers: [Shop] }, { backend: memory(), transactions: mongooseTransactions(connection) });
      const selling = app.get(Shop).sell(async () => {
        await Stock.updateOne({ _id: 'lamp' }, { $inc: { remaining: -1 } }, options);
        throw new Error('declined');
      });
      await expect(selling).rejects.toThrow(error);
      expect(await fixture.remaining()).toBe(remaining);
    },
  );

  it('retries after a transient error of a joined method, and runs only the callbacks of the last attempt', async () => {
    const connection = fixture.connectMongoose();
    app = await boot({ providers: [Shop] }, { backend: memory(), transactions: mongooseTransactions(connection) });
    const shop = app.get(Shop);
    const committed: number[] = [];
    let attempts = 0;
    const sell = async () => {
      const attempt = ++attempts;
      afterCommit(() => committed.push(attempt));
      await decrement(connection, currentTransaction(connection));
      if (attempt === 1)
        throw new mongo.MongoServerError({ message: 'conflict', errorLabels: ['TransientTransactionError'] });
    };
    await shop.sell(() => shop.sell(sell));
    expect([committed, await fixture.remaining()]).toEqual([[2], 9]);
  });

  it("gives an event listener a transaction of its own while the publisher's is open", async () => {
    class Listener {
      @Locked('other', { transaction: true })
      async run(work: () => Promise<unknown>): Promise<unknown> {
        return await work();
      }
    }
    jest.spyOn(process, 'emitWarning').mockImplementation(() => undefined);
    const connection = fixture.connectMongoose();
    const metadata = { imports: [EventEmitterModule.forRoot()], providers: [Shop, Listener] };
    app = await boot(metadata, { backend: memory(), transactions: mongooseTransactions(connection) });
    const [events, listener] = [app.get(EventEmitter2), app.get(Listener)];
    const sell = () => listener.run(() => decrement(connection, currentTransaction(connection)));
    const emit = (work: () => Promise<unknown>) =>
      new Promise((resolve) => {
        events.once('event', () => resolve(work()));
        events.emit('event');
      });
    const publishing = app.get(Shop).sell(async () => {
      await emit(sell);
      await expect(emit(() => connection.transaction(sell))).rejects.toThrow(/already open on this client/);
      throw new Error('declined');
    });
    await expect(publishing).rejects.toThrow('declined');
    expect(await fixture.remaining()).toBe(9);
  });

  it.each([
    ['throws', 'rejected', 10],
    ['releases its lease', 'rejected', 10],
    ['commits', 'fulfilled', 0],
  ])('treats a late save() after a callback that %s as %s', async (end, status, remaining) => {
    const connection = fixture.connectMongoose();
    const Stock = connection.model('Stock', new Schema({ _id: String, remaining: Number }), 'stock');
    const gate = new Gate();
    let saving: Promise<unknown> | undefined;
    const lease = await fixture.createLocker().acquire('sku:lamp');
    const [call] = await Promise.allSettled([
      fencedTransaction(mongooseTransactions(connection), lease, async (session) => {
        const stock = await Stock.findById('lamp').session(session).orFail();
        saving = gate.pass().then(() => stock.set({ remaining: 0 }).save());
        if (end === 'throws') throw new Error('declined');
        if (end === 'releases its lease') await lease.release();
      }),
    ]);
    gate.open();
    const [saved] = await Promise.allSettled([saving]);
    expect([call.status, saved.status, await fixture.remaining()]).toEqual([status, status, remaining]);
  });

  it('refuses to save a document of an earlier run, and lets its task inspect and end the session', async () => {
    const connection = fixture.connectMongoose();
    const Stock = connection.model('Stock', new Schema({ _id: String, remaining: Number }), 'stock');
    const gate = new Gate();
    let saving: Promise<unknown> | undefined;
    const lease = await fixture.createLocker().acquire('sku:lamp');
    const result = await fencedTransaction(mongooseTransactions(connection), lease, async (session) => {
      if (saving) {
        gate.open();
        return await saving;
      }
      const stock = await Stock.findById('lamp').session(session).orFail();
      saving = gate.pass().then(async () => {
        const [saved, aborted] = await Promise.allSettled([
          stock.set({ remaining: 0 }).save(),
          session.abortTransaction(),
        ]);
        await session.endSession();
        return [saved.status, aborted.status, session.hasEnded];
      });
      throw new mongo.MongoServerError({ message: 'conflict', errorLabels: ['TransientTransactionError'] });
    });
    expect([result, await fixture.remaining()]).toEqual([['rejected', 'rejected', false], 10]);
  });

  it('makes the fenced session the `tx` of nestjs-cls', async () => {
    // With a static import, Jest reports a cycle when nestjs-cls calls `require()` on NestJS.
    const { ClsModule } = await import('nestjs-cls');
    const { ClsPluginTransactional, TransactionHost } = await import('@nestjs-cls/transactional');
    const { TransactionalAdapterMongoose } = await import('@nestjs-cls/transactional-adapter-mongoose');
    const connection = fixture.connectMongoose();
    const database = { module: DatabaseModule, providers: [{ provide: 'db', useValue: connection }], exports: ['db'] };
    // The adapter's types do not support `exactOptionalPropertyTypes`.
    const adapter = new TransactionalAdapterMongoose({ mongooseConnectionToken: 'db' }) as never;
    app = await boot({
      imports: [ClsModule.forRoot({ plugins: [new ClsPluginTransactional({ imports: [database], adapter })] })],
    });
    const host = app.get(TransactionHost);
    const client = clsTransactions(host, mongooseTransactions(connection));
    const sell = () => host.withTransaction(() => decrement(connection, host.tx));
    const { stale, newer } = await fixture.twoHolders();
    await fencedTransaction(client, newer, sell);
    await expect(fencedTransaction(client, stale, sell)).rejects.toMatchObject({ code: 'LOCK_STALE_TOKEN' });
    await expect(fencedTransaction(client, newer, () => sell().then(() => newer.release()))).rejects.toThrow(
      /released/,
    );
    expect(await fixture.remaining()).toBe(9);
  });

  it.each([false, true])(
    'refuses a lock inside connection.transaction(), with transactionAsyncLocalStorage: %s',
    async (transactionAsyncLocalStorage) => {
      const connection = fixture.connectMongoose({ transactionAsyncLocalStorage });
      app = await boot({ providers: [Seats, { provide: 'connection', useValue: connection }] });
      const seats = app.get(Seats);
      await seats.book();
      const call = connection.transaction(() => seats.book());
      await expect(call).rejects.toMatchObject(refusalOf('module-lock-in-transaction'));
    },
  );
});
