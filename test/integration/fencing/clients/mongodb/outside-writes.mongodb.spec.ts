import { setTimeout } from 'node:timers/promises';
import { jest } from '@jest/globals';
import type { INestApplicationContext } from '@nestjs/common';
import { EventEmitter2, EventEmitterModule } from '@nestjs/event-emitter';
import { type Connection, type MongooseOptions, Schema } from 'mongoose';
import { afterCommit, detached, Locked, type LockModuleOptions, memory } from 'nestjs-locked';
import { currentTransaction, mongooseTransactions } from 'nestjs-locked/fencing';
import { fencedTransaction, mongodb } from 'nestjs-locked/mongodb';
import { captureWarnings } from '../../../../support/capture-warnings.js';
import { Gate } from '../../../../support/gate.js';
import { boot } from '../../../../support/nest/application.js';
import { runNode } from '../../../../support/processes/run-node.js';
import { refusalOf } from '../../../../support/refusal-of.js';
import { MongodbReplicaSet } from '../../../../support/servers/mongodb-replica-set.js';
import { useFencing } from './fencing.fixture.js';

type Context = Awaited<ReturnType<typeof start>>;
type Write = (context: Context, options: object) => PromiseLike<unknown>;

const LAMP = { _id: 'lamp' };
const SALE = { $inc: { remaining: -1 } };
const UNCHANGED = [{ _id: 'lamp', remaining: 10 }];
const REFUSED = refusalOf('fencing-outside-write');
const JOINING = { transactionAsyncLocalStorage: true };
const LATE = { code: 'LOCK_USAGE', message: expect.stringContaining('after its transaction had ended') };

const MODEL_WRITES = Object.entries<Write>({
  'create()': ({ Stock }, options) => Stock.create([{ _id: 'desk' }], options),
  'insertMany()': ({ Stock }, options) => Stock.insertMany([{ _id: 'desk' }], options),
  'updateOne()': ({ Stock }, options) => Stock.updateOne(LAMP, SALE, options),
  'updateMany()': ({ Stock }, options) => Stock.updateMany({}, SALE, options),
  'replaceOne()': ({ Stock }, options) => Stock.replaceOne(LAMP, { remaining: 0 }, options),
  'deleteMany()': ({ Stock }, options) => Stock.deleteMany({}, options),
  'findOneAndUpdate()': ({ Stock }, options) => Stock.findOneAndUpdate(LAMP, SALE, options),
  'findOneAndReplace()': ({ Stock }, options) => Stock.findOneAndReplace(LAMP, { remaining: 0 }, options),
  'findOneAndDelete()': ({ Stock }, options) => Stock.findOneAndDelete(LAMP, options),
  'bulkWrite()': ({ Stock }, options) => Stock.bulkWrite([{ deleteOne: { filter: LAMP } }], options),
  'bulkSave()': ({ Stock, lamp }, options) => Stock.bulkSave([lamp.set({ remaining: 0 })], options),
  'aggregate() with $out': ({ Stock }, options) =>
    Stock.aggregate([{ $unset: 'remaining' }, { $out: 'stock' }], options),
  "a document's save()": ({ lamp }, options) => lamp.set({ remaining: 0 }).save(options),
  "a document's updateOne()": ({ lamp }, options) => lamp.updateOne(SALE, options),
  "the connection's bulkWrite()": ({ connection }, options) =>
    connection.bulkWrite([{ model: 'Stock', name: 'deleteMany', filter: {} }] as never, options),
  'insertOne()': ({ Stock }, options) => Stock.insertOne({ _id: 'desk' }, options),
  "a document's deleteOne()": ({ lamp }, options) => lamp.deleteOne(options),
});

const OTHER_WRITES = Object.entries<Write>({
  "a model's collection": ({ Stock }) => Stock.collection.deleteMany(),
  "the driver's collection": ({ connection }) => connection.db!.collection('stock').deleteMany(),
  'a command': ({ connection }) => connection.db!.command({ delete: 'stock', deletes: [{ q: {}, limit: 0 }] }),
  "the client's bulkWrite()": ({ connection }) =>
    connection.getClient().bulkWrite([{ namespace: `${connection.name}.stock`, name: 'deleteMany', filter: {} }]),
  'a bulk operation': ({ Stock }) => Stock.collection.initializeUnorderedBulkOp().find({}).delete().execute(),
  'an inner transaction': ({ connection, Stock }) => connection.transaction(() => Stock.deleteMany().exec()),
});

class Shop {
  @Locked('sku:lamp', { transaction: true })
  async sell(work: () => unknown): Promise<unknown> {
    return await work();
  }

  @Locked('supplier', { transaction: true })
  async restock(work: () => unknown): Promise<unknown> {
    return await work();
  }

  @Locked(['sku:lamp', 'supplier'], { transaction: true })
  async trade(work: () => unknown): Promise<unknown> {
    return await work();
  }

  @Locked('report')
  async report(): Promise<void> {
    await Promise.resolve();
  }
}

let server: MongodbReplicaSet;
const fixture = useFencing(async () => (server = await MongodbReplicaSet.start({ members: 1 })));
const warnings = captureWarnings();
const readStock = () => fixture.stock.find().toArray();
let app: INestApplicationContext | undefined;

async function start(options: MongooseOptions = {}, configure?: (connection: Connection) => LockModuleOptions) {
  const connection = fixture.connectMongoose(options);
  const Stock = connection.model('Stock', new Schema({ _id: String, remaining: Number }), 'stock');
  await Stock.init();
  app = await boot(
    { imports: [EventEmitterModule.forRoot()], providers: [Shop] },
    { backend: memory(), transactions: mongooseTransactions(connection), ...configure?.(connection) },
  );
  const shop = app.get(Shop);

  async function decline(work: () => unknown): Promise<void> {
    const selling = shop.sell(async () => {
      await work();
      throw new Error('declined');
    });
    await expect(selling).rejects.toThrow('declined');
  }

  const lamp = await Stock.findById('lamp').orFail();
  return { connection, Stock, lamp, shop, decline, events: app.get(EventEmitter2) };
}

afterEach(async () => {
  await app?.close();
  app = undefined;
});

describe('a method on a Mongoose connection', () => {
  async function expectRefusal(context: Context, write: Write): Promise<void> {
    const selling = context.shop.sell(() => Promise.allSettled([write(context, {})]));
    await expect(selling).rejects.toMatchObject(REFUSED);
    await expect(selling).rejects.toThrow(/transactionAsyncLocalStorage.*`session: null`/);
    expect(await readStock()).toEqual(UNCHANGED);
  }

  it.each(MODEL_WRITES)('fails after %s without the session, even if it catches the error', async (_, write) => {
    await expectRefusal(await start(), write);
  });

  it.each(OTHER_WRITES)('fails after a write through %s, also with transactionAsyncLocalStorage', async (_, write) => {
    await expectRefusal(await start(JOINING), write);
  });

  it.each(MODEL_WRITES)('stores %s with `session: null`, although it rolls back', async (_, write) => {
    const context = await start(JOINING);
    await context.decline(() => write(context, { session: null }));
    expect(await readStock()).not.toEqual(UNCHANGED);
    expect(warnings).toEqual([]);
  });

  it.each(MODEL_WRITES)('stores %s that detached() returns, although it rolls back', async (_, write) => {
    const context = await start();
    await context.decline(() => detached(() => write(context, {})));
    expect(await readStock()).not.toEqual(UNCHANGED);
    expect(warnings).toEqual([]);
  });

  it('does not extend the `session: null` of a document to the writes of its hooks', async () => {
    const { connection, Stock, shop } = await start();
    const schema = new Schema({}).pre('save', async () => {
      await Stock.deleteMany();
    });
    const Audit = connection.model('Audit', schema);
    await Audit.init();
    await expect(shop.sell(() => new Audit().save({ session: null }))).rejects.toMatchObject(REFUSED);
  });

  it('may read without the session, and write in detached(), in an event handler and on another client', async () => {
    const { connection, Stock, decline, events } = await start();
    const sell = () => Stock.updateOne(LAMP, SALE).exec();
    await decline(async () => {
      await Promise.all([Stock.find(), Stock.aggregate([{ $match: {} }]), connection.db!.command({ ping: 1 })]);
      await detached(sell);
      await detached(() => connection.transaction((session) => Stock.updateOne(LAMP, SALE, { session }).exec()));
      await fixture.stock.updateOne(LAMP, SALE);
      await new Promise((resolve) => {
        events.once('sold', () => resolve(sell()));
        events.emit('sold');
      });
    });
    expect([await fixture.remaining(), warnings]).toEqual([6, []]);
  });

  it('may write in afterCommit(), and in a task after the commit', async () => {
    const { Stock, shop } = await start();
    const gate = new Gate();
    const writes: Promise<unknown>[] = [];
    await shop.sell(() => {
      afterCommit(() => writes.push(Stock.updateOne(LAMP, SALE).exec()));
      writes.push(gate.pass().then(() => Stock.updateOne(LAMP, SALE).exec()));
    });
    gate.open();
    await Promise.all(writes);
    expect([await fixture.remaining(), warnings]).toEqual([8, []]);
  });

  it("leaves another request's write alone", async () => {
    const { Stock, shop } = await start();
    const gate = new Gate();
    const selling = shop.sell(() => gate.pass());
    await gate.entered;
    await Stock.updateOne(LAMP, SALE);
    gate.open();
    await selling;
    expect([await fixture.remaining(), warnings]).toEqual([9, []]);
  });

  it('may take a lock that is stored through the same connection', async () => {
    const { shop } = await start({}, (connection) => ({
      backend: mongodb({ connection }),
      strict: { allow: ['module-lock-in-transaction'] },
    }));
    await shop.sell(() => shop.report());
    expect(warnings).toEqual([expect.stringContaining('Shop.report acquires its lock inside a transaction')]);
  });

  it('commits, in order, if a joined method waits for one that takes longer than the lease', async () => {
    const { Stock, shop } = await start(JOINING, () => ({ lease: '4s' }));
    const sellSlowly = () => setTimeout(4500).then(() => Stock.updateOne(LAMP, SALE).exec());
    const double = () => Stock.updateOne(LAMP, { $mul: { remaining: 2 } }).exec();
    await shop.trade(() => Promise.all([shop.sell(sellSlowly), shop.restock(double)]));
    expect([await fixture.remaining(), warnings]).toEqual([18, []]);
  });

  it('only gets a warning if `strict` allows the write', async () => {
    const { Stock, decline } = await start({}, () => ({ strict: { allow: ['fencing-outside-write'] } }));
    await decline(() => Stock.updateOne(LAMP, SALE));
    expect(warnings).toEqual([expect.stringContaining('Shop.sell wrote outside its fenced transaction')]);
    expect(await fixture.remaining()).toBe(9);
  });

  it('rolls back after the running operations that it has not awaited, which resolve', async () => {
    const { connection, Stock, decline } = await start();
    const running: Promise<unknown>[] = [];
    await decline(() => {
      const options = { session: currentTransaction(connection) as never };
      for (let i = 0; i < 5; i++) running.push(Stock.collection.updateMany({}, SALE, options));
      running.push(Stock.collection.find({}, options).toArray());
    });
    await Promise.all(running);
    expect(warnings).toEqual([expect.stringMatching(/Shop.sell failed while one of its writes .*`session: null`/)]);
    expect(await fixture.remaining()).toBe(10);
  });

  it.each<[string, MongooseOptions, Write, object]>([
    ['write with the session', JOINING, ({ Stock }) => Stock.updateOne(LAMP, SALE), LATE],
    ['read with the session', JOINING, ({ Stock }) => Stock.find(), LATE],
    ['write without it', {}, ({ Stock }) => Stock.updateOne(LAMP, SALE), refusalOf('fencing-write-after-rollback')],
  ])('refuses a %s after the rollback', async (_, options, send, error) => {
    const context = await start(options);
    const gate = new Gate();
    let late: Promise<unknown> | undefined;
    await context.decline(() => void (late = gate.pass().then(() => send(context, {}))));
    gate.open();
    await expect(late).rejects.toMatchObject(error);
    expect(await fixture.remaining()).toBe(10);
  });

  it.each(['true', 'false'])(
    'does not end the process if it throws without awaiting a write, with transactionAsyncLocalStorage: %s',
    async (option) => {
      const child = 'test/integration/fencing/clients/mongodb/failed-login.child.mjs';
      const { code, output } = await runNode(['--no-warnings', child, server.url, fixture.db.databaseName, option]);
      const refused = 'unauthorized, rejected, fencing-call-failed';
      const running = option === 'true' ? 'unauthorized, resolved, fencing-unawaited-write' : refused;
      expect(output.trim().split('\n')).toEqual([
        ...['create', 'insertMany', 'bulkWrite', 'bulkSave', 'updateOne'].map((name) => `${name}(): ${running}`),
        `a read and a write: ${refused}`,
        `a cursor and a write: ${refused}`,
        `an inner transaction: ${refused}`,
        'after a duplicate key: unauthorized, rejected, fencing-call-failed',
        'stored: 0',
      ]);
      expect(code).toBe(0);
    },
    60_000,
  );
});

describe("a callback of the driver's fencedTransaction()", () => {
  it('fails after a write without the session, and the error names detached()', async () => {
    const lease = await fixture.createLocker().acquire('sku:lamp');
    const selling = fencedTransaction(fixture.db, lease, () => Promise.allSettled([fixture.stock.deleteMany()]));
    await expect(selling).rejects.toMatchObject(REFUSED);
    await expect(selling).rejects.toThrow(/Pass the callback's session.*wrap it in detached\(\)/);
    expect(await readStock()).toEqual(UNCHANGED);
  });

  it('does not run if the driver lacks an internal member that finds such writes', async () => {
    const lease = await fixture.createLocker().acquire('sku:lamp');
    const fences = fixture.db.collection('nestjs_locked_fences');
    Reflect.deleteProperty(fences, 'client');
    jest.spyOn(fixture.db, 'collection').mockReturnValueOnce(fences);
    const work = jest.fn(() => Promise.resolve());

    await expect(fencedTransaction(fixture.db, lease, work)).rejects.toMatchObject(
      refusalOf('fencing-missing-internal'),
    );
    expect(work).not.toHaveBeenCalled();
  });

  it('may pass the session to a bulk operation when it creates or executes it', async () => {
    const lease = await fixture.createLocker().acquire('sku:lamp');
    await fencedTransaction(fixture.db, lease, async (session) => {
      await fixture.stock.initializeOrderedBulkOp({ session }).find(LAMP).update(SALE).execute();
      await fixture.stock.initializeOrderedBulkOp().find(LAMP).update(SALE).execute({ session });
    });
    expect(await fixture.remaining()).toBe(8);
  });
});
