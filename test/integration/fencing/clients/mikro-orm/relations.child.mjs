// Runs requests that use the relations of a returned entity, through `em.transactional()` and through a fenced
// transaction, with MikroORM's default options. Prints the result of each run, and the rows after its next flush.
import { NestFactory } from '@nestjs/core';
import { LockModule, LockService, memory } from 'nestjs-locked';
import { fencedTransaction, mikroOrmTransactions } from 'nestjs-locked/fencing';
import { importFrom } from '../../../../support/fencing/open-client.mjs';

const [clientUrl, folder] = process.argv.slice(2);
const { EntitySchema, MikroORM, RequestContext } = await importFrom(folder, '@mikro-orm/postgresql');

const id = { type: 'integer', primary: true, autoincrement: false };
const define = (name, properties, options) =>
  new EntitySchema({ name, tableName: `${name.toLowerCase()}s`, properties: { id, ...properties }, ...options });
const Order = define('Order', {
  terms: { type: 'string', nullable: true, lazy: true, ref: true },
  invoice: { kind: '1:1', entity: () => Invoice, mappedBy: 'order', orphanRemoval: true, nullable: true },
  lines: { kind: '1:m', entity: () => Line, mappedBy: 'order', orphanRemoval: true },
  tags: { kind: 'm:n', entity: () => Tag, owner: true, inversedBy: 'orders', fixedOrder: true, pivotTable: 'links' },
});
const Invoice = define('Invoice', { order: { kind: '1:1', entity: () => Order, owner: true, nullable: true } });
const Line = define('Line', { order: { kind: 'm:1', entity: () => Order, ref: true } });
const Tag = define('Tag', { orders: { kind: 'm:n', entity: () => Order, mappedBy: 'tags' } });
class Pet {}
class Dog extends Pet {}
const pets = [
  define('Pet', {}, { class: Pet, discriminatorColumn: 'type', discriminatorValue: 'pet' }),
  new EntitySchema({ class: Dog, extends: folder ? Pet : 'Pet', discriminatorValue: 'dog' }),
];

/** Referenced tables come first. */
const ROWS = {
  orders: '(1), (2)',
  invoices: '(1, 1)',
  lines: '(1, 1), (2, 1)',
  tags: '(1), (2), (3)',
  links: '(DEFAULT, 1, 1), (DEFAULT, 1, 2)',
  pets: "(1, 'dog')",
};
const TABLES = Object.keys(ROWS);
const RESET = [
  ...TABLES.toReversed().map((table) => `DELETE FROM ${table}`),
  'ALTER SEQUENCE links_id_seq RESTART',
  ...TABLES.map((table) => `INSERT INTO ${table} VALUES ${ROWS[table]}`),
].join(';');
const READ_ROWS = `SELECT ${TABLES.map((table) => `(SELECT json_agg(t ORDER BY id) FROM ${table} t) AS ${table}`).join()}`;

const orm = await MikroORM.init({ clientUrl, entities: [Order, Invoice, Line, Tag, ...pets] });
const { em } = orm;
const load = (entity, key, ...populate) => em.findOneOrFail(entity, key, { populate });

async function deleteInSavepoint(run, end) {
  const { tags } = await load(Order, 1, 'tags');
  const deleteTag = async () =>
    await em
      .remove(await load(Tag, 1))
      .flush()
      .then(end);
  const outcome = await run(() => em.transactional(deleteTag, { clear: true }).catch(String));
  return { outcome, tags: tags.getIdentifiers() };
}

const SCENARIOS = {
  async linked(run) {
    await load(Order, 2);
    em.create(Invoice, { id: 2, order: await run(() => load(Order, 2)) });
  },
  async assigned(run) {
    const order = await load(Order, 1, 'invoice');
    order.invoice = await run(() => load(Invoice, 1));
  },
  async kept(run) {
    await load(Line, 1);
    const line = await run(() => load(Line, 1));
    (await load(Order, 1, 'lines')).lines.set([line]);
  },
  async removed(run) {
    const { tags } = await load(Order, 1, 'tags');
    const tag = await run(() => load(Tag, 1));
    tags.remove(new Set([tag]));
  },
  async deleted(run) {
    const order = await load(Order, 1, 'invoice');
    await em.remove(await run(() => load(Invoice, 1))).flush();
    return order.invoice?.id;
  },
  restored: (run) => deleteInSavepoint(run, () => Promise.reject(new Error('declined'))),
  released: (run) => deleteInSavepoint(run, () => 'deleted'),
  async moved(run) {
    const order = await load(Order, 1, 'lines', 'invoice');
    await run(async () => {
      for (const entity of [Line, Invoice]) (await load(entity, 1)).order = em.getReference(Order, 2);
    });
    order.lines.removeAll();
    return order.invoice?.id;
  },
  async collection(run) {
    await load(Order, 1);
    const tags = await run(async () => (await load(Order, 1, 'tags')).tags);
    tags.add(await load(Tag, 3));
    return [tags.length, tags[2].id, [...tags].length, tags];
  },
  async reordered(run) {
    const { tags } = await load(Order, 1, 'tags');
    tags.set(tags.getItems().toReversed());
    await run(() => load(Order, 1, 'tags'));
  },
  async created(run) {
    await load(Order, 2);
    return await run(async () => em.create(Line, { id: 3, order: await load(Order, 2) }));
  },
  async unpopulated(run) {
    const order = await load(Order, 1, 'tags');
    await run(async () => (await load(Order, 1, 'tags')).tags.populated(false));
    return order;
  },
  async lazy(run) {
    await load(Order, 1);
    return (await run(() => load(Order, 1, 'terms'))).terms.isInitialized();
  },
  async reference(run) {
    await load(Line, 1);
    const order = await run(async () => (await load(Line, 1)).order);
    await order.load();
    return order.isInitialized();
  },
  async subclass(run) {
    const pet = em.getReference(Pet, 1);
    await run(() => load(Pet, 1));
    return pet instanceof Dog;
  },
};

const root = { module: class App {}, imports: [LockModule.forRoot({ backend: memory() })] };
const app = await NestFactory.createApplicationContext(root, { logger: ['error'] });
const runFenced = (work) =>
  app.get(LockService).using('key', (lease) => fencedTransaction(mikroOrmTransactions(em), lease, work));

const observe = (scenario, run) =>
  RequestContext.create(em, async () => {
    await em.execute(RESET);
    const result = JSON.stringify(await scenario(run));
    await em.flush();
    return { result, rows: await em.execute(READ_ROWS) };
  });

await em.execute(`DROP TABLE IF EXISTS ${TABLES.join()}; ${await orm.schema.getCreateSchemaSQL()}`);
const results = {};
for (const [name, scenario] of Object.entries(SCENARIOS)) {
  const expected = await observe(scenario, (work) => em.transactional(work));
  results[name] = { expected, actual: await observe(scenario, runFenced).catch(String) };
}
console.log(JSON.stringify(results));
await app.close();
await orm.close();
