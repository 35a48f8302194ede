// Runs seeded programs through `em.transactional()` and through `transaction: true`, and prints where they differ.
import { createRequire } from 'node:module';
import { resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { isDeepStrictEqual } from 'node:util';
import fc from 'fast-check';
import { importFrom } from '../../../support/fencing/open-client.mjs';
import { changeReturned, defineEntities, defineSteps, ROWS } from './mikro-orm.model.mjs';

const { url, version, seeds, count, examples, build } = JSON.parse(process.argv[2]);
const importBuilt = (path) => import(pathToFileURL(resolve(build, path)).href);
const { Locked, LockModule, memory } = await importBuilt('dist/lib/index.js');
const { mikroOrmTransactions } = await importBuilt('dist/lib/fencing/index.js');
const { NestFactory } = await importBuilt(createRequire(resolve(build, 'package.json')).resolve('@nestjs/core'));
const { EntitySchema, MikroORM, RequestContext, Utils, wrap } = await importFrom(
  version === 7 ? 'clients' : '',
  '@mikro-orm/postgresql',
);

const MANUAL = 'docs/integrations/mikro-orm.md';

/** Where `transaction: true` may differ from `em.transactional()`, and how the test allows for it. */
const ALLOWED = {
  /** A failed call leaves the request's entities alone, so the reference runs it on a fork. */
  failedCall: { manual: `${MANUAL}#the-requests-manager`, getManager: (em, call) => (call.fails ? em.fork() : em) },
  /** The request's changes wait for its next flush. The reference flushes them first, and the runs meet after ours. */
  unflushedChanges: {
    manual: `${MANUAL}#the-requests-manager`,
    applies: (call) => call.unflushed.length > 0,
    /** The method does not see them, so it works on other data. */
    conflicts: ([a], [b]) => a.split(':')[0] === b.split(':')[0],
  },
  /** A returned entity may be a second object for its row. */
  secondObject: { manual: `${MANUAL}#the-requests-manager`, identify: (entity) => entity?.id ?? null },
};

async function open(forceUndefined) {
  const entities = defineEntities(EntitySchema, version);
  const flushed = [];
  const afterFlush = ({ uow }) =>
    flushed.push(...uow.getChangeSets().map(({ type, meta, entity }) => `${type} ${meta.tableName} ${entity.id}`));
  // An automatic flush before a query would leave no unflushed changes.
  const options = { forceUndefined, flushMode: 'commit', subscribers: [{ afterFlush }] };
  const orm = await MikroORM.init({ clientUrl: url, entities: Object.values(entities), ...options });
  await orm.em.execute(`DROP TABLE IF EXISTS ${Object.keys(ROWS).join()}; ${await orm.schema.getCreateSchemaSQL()}`);
  class Service {}
  const method = { value: async (work) => await work(), configurable: true, writable: true };
  const decorators = [Locked(`key-${forceUndefined}`, { transaction: true })];
  Object.defineProperty(Service.prototype, 'run', Reflect.decorate(decorators, Service.prototype, 'run', method));
  const imports = [LockModule.forRoot({ backend: memory(), strict: true, transactions: mikroOrmTransactions(orm.em) })];
  const app = await NestFactory.createApplicationContext(
    { module: class App {}, imports, providers: [Service] },
    { logger: ['error'] },
  );
  const close = () => app.close().then(() => orm.close());
  return { em: orm.em, service: app.get(Service), flushed, close, ...defineSteps(orm.em, entities) };
}

function generatePrograms({ reads, writes }, seed) {
  const steps = (table, minLength, maxLength) =>
    fc.array(fc.tuple(fc.constantFrom(...Object.keys(table)), fc.constantFrom(1, 2)), { minLength, maxLength });
  const oneIn = (n) => fc.nat(n - 1).map((value) => value === 0);
  const call = fc
    .record({
      loads: steps(reads, 0, 3),
      unflushed: steps(writes, 0, 1),
      method: fc.tuple(steps(writes, 0, 3), steps(reads, 0, 2)).map((parts) => parts.flat()),
      fails: oneIn(5),
      collects: oneIn(15),
      changesResult: oneIn(3),
      later: steps(writes, 0, 2),
    })
    .filter(
      ({ unflushed, method }) => !unflushed.some((a) => method.some((b) => ALLOWED.unflushedChanges.conflicts(a, b))),
    );
  return fc.sample(fc.array(call, { minLength: 2, maxLength: 3 }), { seed, numRuns: count, unbiased: true });
}

/** Returns an entry for each property of each loaded entity, such as `orders 1 total`. */
function describeEntities(entities) {
  const { identify } = ALLOWED.secondObject;
  const describe = (value, { kind }) => {
    if (Utils.isCollection(value))
      return value.isInitialized()
        ? value
            .getItems()
            .map(identify)
            .toSorted((a, b) => a - b)
        : 'not loaded';
    if (kind === 'embedded') return [value?.city ?? null, value?.zip ?? null];
    return kind === 'scalar' ? structuredClone(value ?? null) : identify(value);
  };
  const entries = entities
    .filter((entity) => wrap(entity).isInitialized())
    .flatMap((entity) => {
      const { tableName, props } = wrap(entity, true).__meta;
      return props
        .filter((prop) => !prop.embedded)
        .map((prop) => [`${tableName} ${entity.id} ${prop.name}`, describe(entity[prop.name], prop)]);
    });
  return Object.fromEntries(entries);
}

const TABLES = Object.keys(ROWS);
const READ_ROWS = `SELECT ${TABLES.map((table) => `(SELECT json_agg(t ORDER BY t::text) FROM ${table} t) AS ${table}`).join()}`;
const RESET = [
  ...TABLES.toReversed().map((table) => `DELETE FROM ${table}`),
  ...TABLES.map((table) => `INSERT INTO ${table} ${ROWS[table]}`),
].join(';');

/** Runs the calls of one request, and returns the observations by name. */
async function runProgram({ em, service, flushed, reads, writes }, program, isReference) {
  const seen = {};
  let n = 100;
  const perform = async (steps, flushesBetween) => {
    const entities = [];
    for (const [name, key] of steps) {
      if (flushesBetween && entities.length > 0) await em.flush();
      entities.push(await (reads[name] ?? writes[name])(key, n++));
    }
    return entities.filter(Boolean);
  };
  await em.execute(RESET);
  for (const [index, given] of program.entries()) {
    const call = { loads: [], unflushed: [], method: [], later: [], ...given };
    const record = (label, values) => {
      for (const [name, value] of Object.entries(values)) seen[`call ${index}, ${label}: ${name}`] = value;
    };
    const observe = async (moment, result) => {
      record(`result ${moment}`, describeEntities(result));
      record(`rows ${moment}`, (await em.execute(READ_ROWS))[0]);
      record(`entities ${moment}`, describeEntities([...em.getUnitOfWork().getIdentityMap()]));
    };
    const method = async () => {
      const entities = await perform(call.method, true);
      if (call.fails) throw new Error('declined');
      return entities;
    };
    await perform([...call.loads, ...call.unflushed]);
    const hasUnflushed = ALLOWED.unflushedChanges.applies(call);
    if (hasUnflushed && isReference) await em.flush();
    const running = isReference ? ALLOWED.failedCall.getManager(em, call).transactional(method) : service.run(method);
    const [{ value: result = [], reason }] = await Promise.allSettled([running]);
    if (isReference && reason && reason.message !== 'declined') throw reason;
    record('outcome', { error: reason?.message });
    if (call.collects && !isReference) globalThis.gc();
    if (hasUnflushed && !isReference) await em.flush();
    await observe('after the call', result);
    flushed.length = 0;
    if (call.changesResult && result.length > 0) changeReturned(result.at(-1), n++);
    await em.flush();
    await perform(call.later, true);
    await em.flush();
    record('next flush', { writes: flushed.toSorted() });
    await observe('after the flush', []);
  }
  return seen;
}

/** Returns the first difference, as text. */
async function compare(setup, program) {
  const run = (isReference) => RequestContext.create(setup.em, () => runProgram(setup, program, isReference));
  const expected = await run(true);
  const actual = await run(false).catch((error) => ({ ...expected, failure: String(error) }));
  const differences = Object.keys({ ...expected, ...actual })
    .filter((name) => !isDeepStrictEqual(expected[name], actual[name]))
    .map((name) => `${name} is ${JSON.stringify(actual[name])} instead of ${JSON.stringify(expected[name])}`);
  if (differences.length === 0) return [];
  const text = JSON.stringify(program, (_, value) => (value === false || value.length === 0 ? undefined : value));
  return [`${differences[0]} in ${text}`];
}

const differences = {};
for (const forceUndefined of [false, true]) {
  const setup = await open(forceUndefined);
  const generated = seeds.flatMap((seed) =>
    generatePrograms(setup, forceUndefined ? -seed : seed).map((program) => [seed, program]),
  );
  for (const [name, program] of [...Object.entries(examples), ...generated]) {
    const found = await compare(setup, program);
    (differences[name] ??= []).push(...found.map((text) => `forceUndefined: ${forceUndefined}, ${text}`));
  }
  await setup.close();
}
console.log(JSON.stringify(differences));
