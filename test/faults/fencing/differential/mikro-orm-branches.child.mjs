// Runs seeded programs whose parallel branches call joined methods, with random delays in the branches and before each
// statement. Then replays their changes, in the order in which they happened, in one `em.transactional()`, and prints
// where the stored rows differ.
import { createRequire } from 'node:module';
import { resolve } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { isDeepStrictEqual } from 'node:util';
import fc from 'fast-check';
import { importFrom } from '../../../support/fencing/open-client.mjs';
import { defineEntities, ROWS } from './mikro-orm.model.mjs';

const { url, version, seeds, count, build } = JSON.parse(process.argv[2]);
const importBuilt = (path) => import(pathToFileURL(resolve(build, path)).href);
const { Locked, LockModule, memory } = await importBuilt('dist/lib/index.js');
const { mikroOrmTransactions } = await importBuilt('dist/lib/fencing/index.js');
const { NestFactory } = await importBuilt(createRequire(resolve(build, 'package.json')).resolve('@nestjs/core'));
const { EntitySchema, MikroORM } = await importFrom(version === 7 ? 'clients' : '', '@mikro-orm/postgresql');

const entities = defineEntities(EntitySchema, version);
const { Order, Line, Tag, Account } = entities;
const orm = await MikroORM.init({ clientUrl: url, entities: Object.values(entities) });
const { em } = orm;
const TABLES = Object.keys(ROWS);
await em.execute(`DROP TABLE IF EXISTS ${TABLES.join()}; ${await orm.schema.getCreateSchemaSQL()}`);

class Service {}
const method = { value: async (work) => await work(), configurable: true, writable: true };
const decorators = [Locked('branches', { transaction: true, reentrant: true })];
Object.defineProperty(Service.prototype, 'run', Reflect.decorate(decorators, Service.prototype, 'run', method));
const imports = [LockModule.forRoot({ backend: memory(), strict: true, transactions: mikroOrmTransactions(em) })];
const app = await NestFactory.createApplicationContext(
  { module: class App {}, imports, providers: [Service] },
  { logger: ['error'] },
);
const service = app.get(Service);

/** A negative delay is that many microtasks, and a positive one is in milliseconds. */
async function wait(delay) {
  if (delay > 0) await setTimeout(delay);
  for (let turn = delay; turn < 0; turn++) await Promise.resolve();
}

let statementDelays = [];
const connection = em.getConnection();
const execute = connection.execute.bind(connection);
connection.execute = async (...args) => {
  await wait(statementDelays.pop() ?? 0);
  return await execute(...args);
};

const getSorted = (collection) => collection.getItems().toSorted((a, b) => a.id - b.id);
const toggle = (collection, item) => (collection.contains(item) ? collection.remove(item) : collection.add(item));

/** Each change is synchronous, so that their order is known. It takes one of the two orders and a unique number. */
const CHANGES = {
  'total: add': ({ order }) => (order.total += 1),
  'total: subtract': ({ order }) => (order.total -= 1),
  'note: set': ({ order }, n) => (order.note = String(n)),
  'note: clear': ({ order }) => (order.note = null),
  'date: set': ({ order }, n) => (order.seenAt = new Date(n * 1000)),
  'JSON: edit': ({ order }, n) => ((order.extras ??= {})[n] = n),
  'shipping: assign': ({ order }, n) => em.assign(order, { shipping: { city: 'Bern', zip: n } }),
  'billing: assign': ({ order }, n) => em.assign(order, { billing: { city: 'Graz', zip: n } }),
  'ref: set': ({ order }, n) => (order.account = em.getReference(Account, 1 + (n % 2), { wrapped: true })),
  'account: create': ({ accounts }, n) => accounts.push(em.create(Account, { id: n, balance: n })),
  'account: credit': ({ accounts }) => accounts.length > 0 && accounts.at(-1).balance++,
  'account: delete': ({ accounts }) => accounts.length > 0 && em.remove(accounts.pop()),
  'lines: create': ({ order }, n) => order.lines.add(em.create(Line, { id: n, price: n })),
  'lines: price': ({ order: { lines } }) => lines.length > 0 && getSorted(lines).at(-1).price++,
  'lines: orphan': ({ order: { lines } }) => lines.length > 0 && lines.remove(getSorted(lines)[0]),
  'lines: move': ({ order: { lines }, other }) => lines.length > 0 && (getSorted(lines).at(-1).order = other),
  'tags: create': ({ order }, n) => order.tags.add(em.create(Tag, { id: n })),
  'tags: toggle': ({ order, tags }, n) => toggle(order.tags, tags[n % 2]),
  'tags: toggle inverse': ({ order, tags }, n) => toggle(tags[n % 2].orders, order),
};

/** Steps that can flush, and that the replay leaves out. */
const QUERIES = {
  flush: () => em.flush(),
  'find accounts': () => em.find(Account, { balance: { $gt: 0 } }),
  'count lines': () => em.count(Line),
  SQL: () => em.execute('SELECT 1'),
};

function generatePrograms(seed) {
  const delay = fc.oneof(fc.integer({ min: -12, max: 0 }), fc.integer({ min: 1, max: 4 }));
  const name = fc.oneof(
    { arbitrary: fc.constantFrom(...Object.keys(CHANGES)), weight: 5 },
    fc.constantFrom(...Object.keys(QUERIES)),
  );
  const steps = (maxLength) => fc.array(fc.tuple(delay, name, fc.nat(1)), { minLength: 1, maxLength });
  const branch = fc.record({ joined: steps(3), flushes: fc.boolean(), rest: steps(5) });
  const program = fc.record({
    branches: fc.array(branch, { minLength: 2, maxLength: 4 }),
    delays: fc.array(delay, { minLength: 30, maxLength: 30 }),
  });
  return fc.sample(program, { seed, numRuns: count, unbiased: true });
}

/** Loads the entities, and returns a function that applies a change to them. */
async function load() {
  const orders = await em.find(Order, {}, { populate: ['lines', 'tags', 'invoice'], orderBy: { id: 'asc' } });
  const tags = await em.find(Tag, {}, { populate: ['orders'], orderBy: { id: 'asc' } });
  const accounts = [];
  let n = 100;
  return ([name, index]) => CHANGES[name]({ order: orders[index], other: orders[1 - index], tags, accounts }, n++);
}

async function runBranches({ branches, delays }, history) {
  const apply = await load();
  statementDelays = [...delays];
  const perform = async (steps) => {
    for (const [delay, name, index] of steps) {
      await wait(delay);
      if (name in QUERIES) {
        await QUERIES[name]();
      } else {
        history.push([name, index]);
        apply([name, index]);
      }
    }
  };
  const runBranch = async ({ joined, flushes, rest }) => {
    await service.run(async () => {
      await perform(joined);
      if (flushes) await em.flush();
    });
    await perform(rest);
  };
  const failure = (await Promise.allSettled(branches.map(runBranch))).find(({ reason }) => reason);
  if (failure) throw failure.reason;
}

async function replay(history) {
  const apply = await load();
  for (const change of history) apply(change);
}

// The version counts the flushes.
const selectRows = (table) =>
  `(SELECT json_agg(r ORDER BY r::text) FROM ${table} t, LATERAL (SELECT to_jsonb(t) - 'version' AS r) s)`;
const READ_ROWS = `SELECT ${TABLES.map((table) => `${selectRows(table)} AS ${table}`).join()}`;
const RESET = [
  ...TABLES.toReversed().map((table) => `DELETE FROM ${table}`),
  ...TABLES.map((table) => `INSERT INTO ${table} ${ROWS[table]}`),
].join(';');

async function observe(transaction) {
  await em.execute(RESET);
  const [{ reason }] = await Promise.allSettled([transaction()]);
  statementDelays = [];
  const [rows] = await em.execute(READ_ROWS);
  return { error: reason?.message, ...rows };
}

/** Returns the first difference, as text. */
async function compare(program) {
  const history = [];
  const actual = await observe(() => service.run(() => runBranches(program, history)));
  // A change to a many-to-many collection that is being written may be refused. Then nothing must be stored.
  const changesTags = history.filter(([name]) => name.startsWith('tags')).length > 1;
  const isRefused = changesTags && /changed the collection `(?:tags|orders)`/.test(actual.error);
  const expected = await observe(() =>
    isRefused ? Promise.reject(new Error(actual.error)) : em.fork().transactional(() => replay(history)),
  );
  const name = Object.keys(expected).find((key) => !isDeepStrictEqual(expected[key], actual[key]));
  if (name === undefined) return [];
  const show = JSON.stringify;
  return [`${name} is ${show(actual[name])} instead of ${show(expected[name])} after ${show(history)}`];
}

const differences = {};
for (const seed of seeds) {
  differences[seed] = [];
  for (const program of generatePrograms(seed)) differences[seed].push(...(await compare(program)));
}
console.log(JSON.stringify(differences));
await app.close();
await orm.close();
