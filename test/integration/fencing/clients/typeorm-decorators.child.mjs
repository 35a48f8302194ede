// Prints the outcomes of locked methods that use `joinRepositories` together with the transactions of another package.
import { ClsPluginTransactional, TransactionHost } from '@nestjs-cls/transactional';
import { Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { TypeOrmModule } from '@nestjs/typeorm';
import { ClsModule } from 'nestjs-cls';
import { Locked, LockModule, memory } from 'nestjs-locked';
import { DataSource, EntitySchema } from 'typeorm';
import { importFrom } from './open-client.mjs';

const [library, url, mode] = process.argv.slice(2);
const Account = new EntitySchema({
  name: 'accounts',
  columns: { id: { type: 'int', primary: true }, balance: { type: 'int' } },
});

class Bank {
  async change(id, work) {
    await work(id);
  }
}
Object.defineProperty(
  Bank.prototype,
  'change',
  Reflect.decorate(
    [Locked('account:<0>', { transaction: true })],
    Bank.prototype,
    'change',
    Object.getOwnPropertyDescriptor(Bank.prototype, 'change'),
  ),
);

async function start(...imports) {
  const database = TypeOrmModule.forRoot({ type: 'postgres', url, poolSize: 2, entities: [Account] });
  const locks = LockModule.forRoot({ backend: memory({ singleProcess: true }), joinRepositories: mode !== 'unjoined' });
  Module({ imports: [database, locks, ...imports] })(Bank);
  return await NestFactory.createApplicationContext(Bank, { logger: ['warn', 'error'] });
}

async function startWithCls() {
  const { TransactionalAdapterTypeOrm } = await importFrom('clients', '@nestjs-cls/transactional-adapter-typeorm');
  const adapter = new TransactionalAdapterTypeOrm({ dataSourceToken: DataSource });
  const app = await start(ClsModule.forRoot({ plugins: [new ClsPluginTransactional({ adapter })] }));
  const host = app.get(TransactionHost);
  return { app, nest: (work) => host.withTransaction(work), getAccounts: () => host.tx.getRepository(Account) };
}

async function startWithTransactional() {
  const transactional = await importFrom('clients', 'typeorm-transactional');
  transactional.initializeTransactionalContext({ storageDriver: mode });
  const app = await start();
  const accounts = transactional.addTransactionalDataSource(app.get(DataSource)).getRepository(Account);
  return { app, nest: transactional.runInTransaction, getAccounts: () => accounts };
}

const { app, nest, getAccounts } = await (library === 'nestjs-cls' ? startWithCls() : startWithTransactional());
const decline = () => Promise.reject(new Error('declined'));

async function deposit(id) {
  const add = (amount) => getAccounts().increment({ id }, 'balance', amount);
  await add(1);
  await Promise.allSettled([nest(() => add(2).then(decline))]);
  await nest(() => nest(() => add(4)));
  await add(8);
  if (id === 2) await decline();
}

if (mode !== 'unjoined') {
  const results = await Promise.allSettled([1, 2, 3].map((id) => app.get(Bank).change(id, deposit)));
  console.log(results.map(({ reason }) => reason?.message ?? 'committed').join());
}
await app.close();
