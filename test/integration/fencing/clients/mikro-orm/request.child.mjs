// Runs requests with MikroORM 6 or 7 in a NestJS application, and prints what each scenario has observed.
import { Inject, Injectable, Scope } from '@nestjs/common';
import { ContextIdFactory, LazyModuleLoader, NestFactory } from '@nestjs/core';
import { Locked, LockModule, LockService, memory } from 'nestjs-locked';
import { currentTransaction, fencedTransaction, mikroOrmTransactions } from 'nestjs-locked/fencing';
import { importFrom } from '../../../../support/fencing/open-client.mjs';

const [clientUrl, folder, setup, ...names] = process.argv.slice(2);
const { EntitySchema, PostgreSqlDriver, RequestContext } = await importFrom(folder, '@mikro-orm/postgresql');
const { EntityManager, MikroORM } = await importFrom(folder, '@mikro-orm/core');

const id = { type: 'integer', primary: true, autoincrement: false };
const Limits = new EntitySchema({ name: 'Limits', embeddable: true, properties: { daily: { type: 'integer' } } });
const Card = new EntitySchema({
  name: 'Card',
  tableName: 'cards',
  properties: { id, wallet: { kind: '1:1', entity: () => Wallet, mappedBy: 'card' } },
});
const Wallet = new EntitySchema({
  name: 'Wallet',
  tableName: 'wallets',
  properties: {
    id,
    balance: { type: 'integer' },
    note: { type: 'string', nullable: true },
    version: { type: 'integer', version: true },
    limits: { kind: 'embedded', entity: () => Limits, nullable: true },
    tags: { type: 'json', nullable: true },
    seenAt: { type: 'datetime', nullable: true },
    card: { kind: '1:1', entity: () => Card, owner: true, inversedBy: 'wallet', orphanRemoval: true, nullable: true },
    payments: { kind: '1:m', entity: () => Payment, mappedBy: 'wallet' },
  },
});
const Payment = new EntitySchema({
  name: 'Payment',
  tableName: 'payments',
  properties: { id, wallet: { kind: 'm:1', entity: () => Wallet, inversedBy: 'payments' } },
});
const warnings = [];
process.emitWarning = ({ message }) => warnings.push(message);

/** Defines a provider that has one dependency, and a locked method that calls its argument. */
function defineService(token, keep) {
  class Service {
    constructor(dependency) {
      Object.assign(this, keep(dependency));
    }
  }
  const method = { value: async (work) => await work(), configurable: true, writable: true };
  const locked = Reflect.decorate([Locked('key', { transaction: true })], Service.prototype, 'run', method);
  Object.defineProperty(Service.prototype, 'run', locked);
  Inject(token)(Service, undefined, 0);
  Injectable()(Service);
  return Service;
}

const Direct = defineService(EntityManager, (manager) => ({ manager }));
const Indirect = defineService(Direct, (direct) => ({ direct }));
const WithRepository = defineService(EntityManager, (manager) => ({ wallets: manager.getRepository(Wallet) }));
const Hidden = defineService(EntityManager, () => ({}));

async function createOrmModule() {
  const options = { clientUrl, entities: [Wallet, Payment, Card, Limits], driver: PostgreSqlDriver };
  const scope = setup === 'RequestContext' ? Scope.DEFAULT : Scope.REQUEST;
  const forkOptions = { useContext: setup !== 'useContext: false' };
  if (folder) {
    const { MikroOrmModule } = await importFrom(folder, '@mikro-orm/nestjs');
    return await MikroOrmModule.forRoot({ ...options, scope, forkOptions, registerRequestContext: false });
  }
  // An imitation, because the NestJS module of MikroORM 6 does not support NestJS 12.
  const created = await MikroORM.init(options);
  const useFactory = () => (scope === Scope.DEFAULT ? created.em : created.em.fork(forkOptions));
  const providers = [
    { provide: MikroORM, useValue: created },
    { provide: EntityManager, scope, useFactory },
  ];
  return { module: class Orm {}, global: true, providers, exports: providers };
}

const locks = LockModule.forRootAsync({
  inject: [MikroORM],
  useFactory: (orm) => ({ backend: memory(), transactions: mikroOrmTransactions(orm.em) }),
});
const providers = [Direct, Indirect, WithRepository, Hidden];
const root = { module: class App {}, imports: [await createOrmModule(), locks], providers };
const app = await NestFactory.createApplicationContext(root, { logger: ['error'] });
const orm = app.get(MikroORM);
const sql = (text) => orm.em.fork().execute(text);
const readWallets = async () => (await sql('SELECT balance FROM wallets ORDER BY id')).map(({ balance }) => balance);
const readFirstWallet = async () => (await sql('SELECT balance, version FROM wallets WHERE id = 1'))[0];

/** The injected manager and service of the current request, and the function that resolves its other providers. */
let em, service, resolve;

function addTenantFilter(manager) {
  manager.addFilter(...(folder ? [{ name: 'tenant', cond: { id: 1 } }] : ['tenant', { id: 1 }]));
}

async function withdraw() {
  const wallet = await em.findOneOrFail(Wallet, 1);
  wallet.balance -= 30;
  return wallet;
}

const SCENARIOS = {
  async fresh() {
    const loaded = await em.findOneOrFail(Wallet, 1);
    await service.run(withdraw);
    const found = await em.findOneOrFail(Wallet, 1);
    await sql('UPDATE wallets SET balance = 5 WHERE id = 1');
    await em.flush();
    return { loaded: loaded.balance, isSame: found === loaded, stored: await readWallets() };
  },

  async changed() {
    const stored = [];
    const change = async (wallet, balance, flush = () => em.flush()) => {
      wallet.balance = balance;
      await flush();
      stored.push((await readWallets())[0]);
    };
    const first = await service.run(withdraw);
    await change(first, 1);
    // The request has the entity now, so the next transaction returns a second object for it.
    const second = await service.run(withdraw);
    await change(second, 2);
    await change(second, 3, () => em.persist(second).flush());
    await change(first, 4);
    return { stored, second: second.balance };
  },

  async pending() {
    Object.assign(await em.findOneOrFail(Wallet, 1), { note: 'seen', balance: 500 });
    await service.run(withdraw);
    await em.flush();
    return await sql('SELECT balance, note FROM wallets WHERE id = 1');
  },

  async relations() {
    const loaded = await em.findOneOrFail(Wallet, 1, { populate: ['payments'] });
    const reference = em.getReference(Wallet, 2);
    const added = await service.run(async () => {
      const wallet = await em.findOneOrFail(Wallet, 1, { populate: ['payments'] });
      await em.remove(wallet.payments[0]).flush();
      await em.findOneOrFail(Wallet, 2);
      return em.create(Payment, { id: 2, wallet });
    });
    const seen = { payments: loaded.payments.getIdentifiers(), reference: reference.balance };
    added.wallet.balance = 1;
    await em.flush();
    const isDeleted = (await em.findOne(Payment, 1)) === null;
    return { ...seen, isDeleted, rows: await sql('SELECT id FROM payments'), stored: await readWallets() };
  },

  async kinds() {
    await sql(
      `INSERT INTO cards VALUES (1); UPDATE wallets SET card_id = 1, limits_daily = 1, tags = '["a"]' WHERE id = 1`,
    );
    const loaded = await em.findOneOrFail(Wallet, 1, { populate: ['card'] });
    const returned = await service.run(async () => {
      const wallet = await em.findOneOrFail(Wallet, 1, { populate: ['card'] });
      wallet.limits.daily = 2;
      return Object.assign(wallet, { tags: ['b'], seenAt: new Date(0), card: em.create(Card, { id: 2 }) });
    });
    const seen = [loaded.limits.daily, loaded.tags, loaded.seenAt?.getTime(), loaded.card?.id];
    // An UPDATE would raise the version, so this flush must write nothing.
    await em.flush();
    returned.limits.daily = 3;
    await em.flush();
    const stored = await sql('SELECT version, limits_daily, card_id FROM wallets WHERE id = 1');
    return { seen, stored, cards: await sql('SELECT id FROM cards'), json: JSON.parse(JSON.stringify(returned)).tags };
  },

  async serialized() {
    await em.findOneOrFail(Payment, 1, { populate: ['wallet'] });
    const wallet = await service.run(() => em.findOneOrFail(Wallet, 1, { populate: ['payments'] }));
    return JSON.parse(JSON.stringify(wallet)).payments;
  },

  async deletedLater() {
    const payment = await em.findOneOrFail(Payment, 1);
    await em.findOneOrFail(Wallet, 2);
    payment.wallet = await service.run(() => em.findOneOrFail(Wallet, 2));
    await em.flush();
    await service.run(() => void em.remove(em.getReference(Wallet, 2)));
    await em.flush();
    return await readWallets();
  },

  async referenced() {
    await em.findOneOrFail(Wallet, 1);
    const payment = await service.run(() => em.create(Payment, { id: 2, wallet: 1 }));
    await sql('UPDATE wallets SET balance = 5 WHERE id = 1');
    await em.flush();
    return { balance: payment.wallet.balance, stored: await readFirstWallet() };
  },

  async persistedAgain() {
    const loaded = await em.findOneOrFail(Wallet, 1);
    const returned = await service.run(withdraw);
    await service.run(() => void em.persist(Object.assign(returned, { balance: 40 })));
    const committed = await readFirstWallet();
    await em.flush();
    return { committed, flushed: await readFirstWallet(), loaded: loaded.balance };
  },

  async refreshed() {
    await em.findOneOrFail(Wallet, 1);
    const returned = await service.run(withdraw);
    await sql('UPDATE wallets SET balance = 60 WHERE id = 1');
    await em.refresh(returned);
    await sql('UPDATE wallets SET balance = 5 WHERE id = 1');
    await em.flush();
    return { returned: returned.balance, stored: await readFirstWallet() };
  },

  async replaced() {
    const loaded = await em.findOneOrFail(Wallet, 1);
    const returned = await service.run(async () => {
      await em.findOneOrFail(Payment, 1);
      return await withdraw();
    });
    const stored = [];
    // Each of these may put the returned object into the identity map, in place of the loaded one.
    for (const step of [
      () => em.transactional(() => undefined),
      () => em.refresh(returned),
      () => em.merge(returned),
    ]) {
      await step();
      returned.balance -= 1;
      await em.flush();
      stored.push((await readFirstWallet()).balance);
    }
    await service.run(async () => void ((await withdraw()).card = em.create(Card, { id: 1 })));
    await em.flush();
    return { stored, seen: [loaded.balance, loaded.card?.id], last: await readFirstWallet() };
  },

  async concurrent() {
    const loaded = await em.findOneOrFail(Wallet, 1);
    const decline = () => withdraw().then(() => Promise.reject(new Error('declined')));
    await Promise.allSettled([withdraw, decline, withdraw, withdraw, decline].map((work) => service.run(work)));
    await em.flush();
    return { loaded: loaded.balance, stored: await readFirstWallet() };
  },

  async rolledBack() {
    const loaded = await em.findOneOrFail(Wallet, 1);
    const abort = () => Promise.reject(new Error('declined'));
    const failing = service.run(async () => {
      currentTransaction(em).getEventManager().registerSubscriber({ beforeTransactionCommit: abort });
      await withdraw();
      await em.findOneOrFail(Wallet, 2).then((other) => (other.balance = 0));
    });
    const error = await failing.catch(({ message }) => message);
    const other = await em.findOneOrFail(Wallet, 2);
    await em.flush();
    return { error, seen: [loaded.balance, other.balance], stored: await readWallets() };
  },

  async filtered() {
    addTenantFilter(em);
    const stored = [];
    for (const [balance, token] of [Direct, Indirect, WithRepository].entries()) {
      await (await resolve(token)).run(() => currentTransaction(orm.em).nativeUpdate(Wallet, {}, { balance }));
      stored.push(await readWallets());
    }
    return { stored, warnings };
  },

  async lazy() {
    await service.run(() => undefined);
    const Lazy = defineService(EntityManager, (manager) => ({ manager }));
    const loaded = await app.get(LazyModuleLoader).load(() => ({ module: class Late {}, providers: [Lazy] }));
    const lazy = await loaded.resolve(Lazy);
    addTenantFilter(lazy.manager);
    await lazy.run(() => lazy.manager.nativeUpdate(Wallet, {}, { balance: 0 }));
    return await readWallets();
  },

  async hidden() {
    await (await resolve(Hidden)).run(() => undefined);
    return warnings;
  },

  async outside() {
    await service.run(() => currentTransaction(em).nativeUpdate(Wallet, 1, { balance: 1 }));
    await em.count(Wallet);
    const before = [...warnings];
    await service.run(() => em.nativeUpdate(Wallet, 2, { balance: 2 }));
    return { before, after: warnings, stored: await readWallets() };
  },

  async longLived() {
    const shared = orm.em.fork();
    const loaded = await shared.findOneOrFail(Wallet, 1);
    const empty = async (tx) => (await tx.findAll(Wallet)).map((wallet) => (wallet.balance = 0));
    await app.get(LockService).using('key', (lease) => fencedTransaction(mikroOrmTransactions(shared), lease, empty));
    return { loaded: loaded.balance, size: shared.getUnitOfWork().getIdentityMap().keys().length };
  },
};

async function serve(scenario) {
  const contextId = ContextIdFactory.create();
  resolve = (token) => app.resolve(token, contextId);
  service = await resolve(Direct);
  em = service.manager;
  return structuredClone(await scenario());
}

const results = {};
for (const name of names) {
  await sql("DELETE FROM payments; DELETE FROM wallets; INSERT INTO wallets VALUES (1, 100, '', 1), (2, 100, '', 1)");
  await sql('DELETE FROM cards; INSERT INTO payments VALUES (1, 1)');
  warnings.length = 0;
  const request = () => serve(SCENARIOS[name]);
  results[name] = await (setup === 'RequestContext' ? RequestContext.create(orm.em, request) : request()).catch(String);
}
console.log(JSON.stringify(results));
await orm.close();
await app.close();
