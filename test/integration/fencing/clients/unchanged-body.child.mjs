// Runs a service that uses only its injected client, with the setup from the client's page of the manual. Prints what
// each scenario has stored.
import { NestFactory } from '@nestjs/core';
import { detached, Locked, LockModule, memory } from 'nestjs-locked';
import { clsTransactions, mongooseTransactions, sequelizeTransactions } from 'nestjs-locked/fencing';
import { importFrom, openClient } from '../../../support/fencing/open-client.mjs';

const [name, url] = process.argv.slice(2);

async function setUpMongoose() {
  const { default: mongoose } = await import('mongoose');
  const { getConnectionToken, getModelToken, MongooseModule } = await import('@nestjs/mongoose');
  mongoose.set('transactionAsyncLocalStorage', true);
  const models = [{ name: 'Entry', schema: new mongoose.Schema({ entry: String }) }];
  return {
    imports: [MongooseModule.forRoot(url, { maxPoolSize: 4 }), MongooseModule.forFeature(models)],
    inject: [getConnectionToken()],
    register: mongooseTransactions,
    async use(app) {
      const model = app.get(getModelToken('Entry'));
      await model.init();
      return {
        insert: (entry) => model.create({ entry }),
        insertIndependently: (entry) => model.create([{ entry }], { session: null }),
        list: () => model.find(),
        nest: (work) => app.get(getConnectionToken()).transaction(work),
      };
    },
  };
}

async function setUpSequelize() {
  const { DataTypes, Sequelize } = await import('sequelize');
  const { createNamespace } = (await importFrom('clients', 'cls-hooked')).default;
  const { getConnectionToken, SequelizeModule } = await importFrom('clients', '@nestjs/sequelize');
  Sequelize.useCLS(createNamespace('sequelize'));
  return {
    imports: [SequelizeModule.forRoot({ uri: url, dialect: 'postgres', logging: false, pool: { max: 4 } })],
    inject: [getConnectionToken()],
    register: sequelizeTransactions,
    use(app) {
      const sequelize = app.get(getConnectionToken());
      const model = sequelize.define(
        'entry',
        { entry: { type: DataTypes.STRING, primaryKey: true } },
        { timestamps: false },
      );
      return {
        insert: (entry) => model.create({ entry }),
        insertIndependently: (entry) => model.create({ entry }, { transaction: null }),
        list: () => model.findAll(),
        nest: (work) => sequelize.transaction(work),
      };
    },
  };
}

async function setUpMikroOrm() {
  const { transactions } = await openClient('MikroORM', url, 4);
  const em = transactions.client;
  const steps = {
    insert: (entry) => em.execute('INSERT INTO entries VALUES (?)', [entry]),
    insertIndependently: (entry) => em.fork().execute('INSERT INTO entries VALUES (?)', [entry]),
    list: () => em.fork().execute('SELECT entry FROM entries'),
    nest: (work) => em.transactional(work),
  };
  return { imports: [], register: () => transactions, use: () => steps };
}

/** Uses the provider behind `@InjectTransaction()`. */
async function setUpCls() {
  const { ClsModule } = await import('nestjs-cls');
  const { ClsPluginTransactional, getTransactionToken, TransactionHost } = await import('@nestjs-cls/transactional');
  const { TransactionalAdapterDrizzleOrm } = await import('@nestjs-cls/transactional-adapter-drizzle-orm');
  const { client } = (await openClient('Drizzle', url, 4)).transactions;
  const database = { module: class Database {}, providers: [{ provide: 'db', useValue: client }], exports: ['db'] };
  const adapter = new TransactionalAdapterDrizzleOrm({ drizzleInstanceToken: 'db' });
  const plugin = new ClsPluginTransactional({ imports: [database], adapter, enableTransactionProxy: true });
  return {
    imports: [ClsModule.forRoot({ plugins: [plugin] })],
    inject: [TransactionHost],
    register: clsTransactions,
    use(app) {
      const db = app.get(getTransactionToken());
      const insert = async (entry) => await db.execute(`INSERT INTO entries VALUES ('${entry}')`);
      return {
        insert,
        insertIndependently: (entry) => app.get(TransactionHost).withoutTransaction(() => insert(entry)),
        list: async () => (await client.execute('SELECT entry FROM entries'))[0],
        nest: (work) => app.get(TransactionHost).withTransaction(work),
      };
    },
  };
}

const SETUPS = { Mongoose: setUpMongoose, Sequelize: setUpSequelize, MikroORM: setUpMikroOrm, 'nestjs-cls': setUpCls };
const { imports, inject, register, use } = await SETUPS[name]();

class Service {}
const method = { value: async (_key, work) => await work(), configurable: true, writable: true };
const locked = Locked((key) => key, { transaction: true });
Object.defineProperty(Service.prototype, 'run', Reflect.decorate([locked], Service.prototype, 'run', method));

const locks = LockModule.forRootAsync({
  inject,
  useFactory: (client) => ({ backend: memory(), transactions: register(client) }),
});
const root = { module: class App {}, imports: [...imports, locks], providers: [Service] };
const app = await NestFactory.createApplicationContext(root, { logger: ['error'] });
const { insert, insertIndependently, list, nest } = await use(app);

const declined = new Error('declined');
const assertRefused = (error) => error.message.includes('outside its fenced transaction') || Promise.reject(error);
const rollBack = (key, work) =>
  app
    .get(Service)
    .run(key, () => work().then(() => Promise.reject(declined)))
    .catch((error) => error === declined || Promise.reject(error));

await rollBack('key', () => detached(() => insert('detached')));
// An inner transaction that does not join is refused.
await rollBack('key', () => nest(() => insert('inner')).catch(assertRefused));
// A call that wrote in another's transaction would get the wrong outcome.
await Promise.all(
  Array.from({ length: 30 }, (_, i) => [
    app.get(Service).run(`returned:${i}`, () => insert(`returned ${i}`)),
    rollBack(`thrown:${i}`, () => insert(`thrown ${i}`)),
  ]).flat(),
);
// The guide's way to write independently. There are more calls than connections, and none awaits its write.
const independentWrites = [];
await Promise.all(
  Array.from({ length: 10 }, (_, i) =>
    rollBack(`independent:${i}`, async () => {
      independentWrites.push(detached(() => insertIndependently(`independent ${i}`)));
    }),
  ),
);
await Promise.all(independentWrites);

const stored = { returned: 0, thrown: 0, inner: 0, detached: 0, independent: 0 };
for (const { entry } of await list()) stored[entry.split(' ')[0]]++;
process.stdout.write(JSON.stringify(stored), () => process.exit());
