// Runs joined methods that leave changes in MikroORM's unit of work, and prints the outcome of each scenario.
import { Locked, LockModule, memory } from 'nestjs-locked';
import { mikroOrmTransactions } from 'nestjs-locked/fencing';
import { NestFactory } from '@nestjs/core';
import { importFrom } from '../../../../support/fencing/open-client.mjs';

const [url, folder] = process.argv.slice(2);
const { EntitySchema, MikroORM } = await importFrom(folder, '@mikro-orm/postgresql');
const id = { type: 'integer', primary: true };
const Account = new EntitySchema({
  name: 'Account',
  tableName: 'accounts',
  properties: { id, balance: { type: 'integer' } },
});
const Line = new EntitySchema({
  name: 'Line',
  tableName: 'lines',
  properties: { id, text: { type: 'string' }, note: { kind: 'm:1', entity: () => Note, nullable: true } },
});
const Note = new EntitySchema({
  name: 'Note',
  tableName: 'notes',
  properties: {
    id,
    text: { type: 'string' },
    lines: { kind: '1:m', entity: () => Line, mappedBy: 'note', orphanRemoval: true },
  },
});
class Address {}
const Embedded = new EntitySchema({ class: Address, embeddable: true, properties: { text: { type: 'string' } } });
const Parcel = new EntitySchema({
  name: 'Parcel',
  tableName: 'parcels',
  properties: { id, address: { kind: 'embedded', entity: () => Address, prefix: false } },
});
const Secret = new EntitySchema({
  name: 'Secret',
  tableName: 'secrets',
  properties: { id, text: { type: 'string', nullable: true } },
  hooks: { beforeCreate: [({ entity }) => void (entity.text &&= `hash of ${entity.text}`)] },
});
const Lazy = new EntitySchema({
  name: 'Lazy',
  tableName: 'lazies',
  properties: { id, text: { type: 'string', lazy: true, ref: true } },
});
const orm = await MikroORM.init({ clientUrl: url, entities: [Account, Line, Note, Embedded, Parcel, Secret, Lazy] });
const { em } = orm;

class Service {}
const method = { value: async (work) => await work(), configurable: true, writable: true };
const locked = Locked('key', { transaction: true, reentrant: true });
Object.defineProperty(Service.prototype, 'run', Reflect.decorate([locked], Service.prototype, 'run', method));
const imports = [
  LockModule.forRoot({ backend: memory({ singleProcess: true }), transactions: mikroOrmTransactions(em) }),
];
const app = await NestFactory.createApplicationContext(
  { module: class App {}, imports, providers: [Service] },
  { logger: false },
);
const run = (work) => app.get(Service).run(work);

const read = async (sql) => Object.values((await em.execute(sql))[0] ?? {})[0];
const balance = () => read('SELECT balance FROM accounts WHERE id = 1');
const withdraw = () => run(async () => void (await em.findOneOrFail(Account, 1)).balance--);
const deposit = () => run(() => em.execute('UPDATE accounts SET balance = balance + 5 WHERE id = 1'));

/** Returns the balance in the database after a joined method, whose caller has first run `prepare`. */
const balanceAfter = (prepare) => async () => {
  await prepare();
  await withdraw();
  return await balance();
};

const SCENARIOS = {
  async 'a change and then SQL'() {
    await withdraw();
    await deposit();
    await em.flush();
    return await balance();
  },
  'a new entity': async () => typeof (await run(() => em.create(Line, { text: 'new' }))).id,
  'a savepoint': () => em.transactional(() => withdraw().then(balance)),
  'a caller that has only read': balanceAfter(() => em.findOneOrFail(Account, 2)),
  'a caller with a change': balanceAfter(async () => (await em.findOneOrFail(Account, 2)).balance++),
  'a caller with a new entity': balanceAfter(() => em.create(Line, { text: 'new' })),
  'a caller with a removal': balanceAfter(async () => em.remove(await em.findOneOrFail(Account, 2))),
  async 'an incomplete entity'() {
    (await run(() => em.create(Line, {}))).text = 'later';
    return 'stored';
  },
  async 'an incomplete entity behind a relation'() {
    const line = await run(() => em.create(Line, { text: 'new', note: em.create(Note, {}, { persist: false }) }));
    line.note.text = 'later';
    return 'stored';
  },
  'a complete embeddable': async () => typeof (await run(() => em.create(Parcel, { address: { text: 'new' } }))).id,
  async 'an incomplete embeddable'() {
    (await run(() => em.create(Parcel, { address: {} }))).address.text = 'later';
    return 'stored';
  },
  async 'a missing lazy value'() {
    (await run(() => em.create(Lazy, {}))).text.set('later');
    return 'stored';
  },
  async 'a required value that is set to null'() {
    const account = await run(async () => Object.assign(await em.findOneOrFail(Account, 1), { balance: null }));
    account.balance = 7;
    return 'stored';
  },
  async 'a hook before the insert'() {
    (await run(() => em.create(Secret, {}))).text = 'password';
    await em.flush();
    return await read('SELECT text FROM secrets');
  },
  async 'an orphan'() {
    const note = em.create(Note, { text: 'old', lines: [{ text: 'orphan' }] });
    await em.flush();
    await run(() => note.lines.remove(note.lines[0]));
    return await read("SELECT count(*)::int FROM lines WHERE text = 'orphan'");
  },
  async 'a call from a hook'() {
    let isFirst = true;
    em.getEventManager().registerSubscriber({
      afterCreate: async () => isFirst && ((isFirst = false), await run(() => 0)),
    });
    em.create(Line, { text: 'new' });
    await em.flush();
    return 'stored';
  },
};

const results = {};
for (const [name, scenario] of Object.entries(SCENARIOS)) {
  await em.fork().execute('DELETE FROM accounts');
  await em.fork().execute('INSERT INTO accounts VALUES (1, 100), (2, 100)');
  results[name] = await run(scenario).catch(String);
}
console.log(JSON.stringify(results));
await app.close();
await orm.close();
