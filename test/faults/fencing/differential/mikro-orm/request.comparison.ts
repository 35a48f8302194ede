// Runs the calls of a request through `em.transactional()` and through `transaction: true`, and finds where they differ.
import { isDeepStrictEqual } from 'node:util';
import type { EntityManager, FlushEventArgs } from '@mikro-orm/postgresql';
import * as fc from 'fast-check';
import { startApplication } from '../../../../support/fencing/mikro-orm/application.fixture.js';
import { collectGarbage } from '../../../../support/collect-garbage.js';
import type { Driver, Version } from '../../../../support/fencing/mikro-orm/versions.fixture.js';
import { anyKeyOf } from './any-key-of.js';
import { openOrders, type Order, RESET, TABLES } from './orders.fixture.js';
import { changeReturned, defineSteps, type Entity, type Perform, type Steps } from './request.steps.js';

type Step = readonly [name: keyof Steps['reads'] | keyof Steps['writes'], id: number];

/** One call of a locked method, and what the request does before and after it. */
interface Call {
  readonly loads: Step[];
  readonly unflushed: Step[];
  readonly method: Step[];
  readonly fails?: boolean;
  readonly collects?: boolean;
  readonly changesResult?: boolean;
  readonly later: Step[];
}

export type Program = Partial<Call>[];
export type Setup = Awaited<ReturnType<typeof open>>;

type Observations = Record<string, unknown>;

const MANUAL = 'docs/integrations/mikro-orm.md';

/** Where `transaction: true` may differ from `em.transactional()`, and how the test allows for it. */
const ALLOWED = {
  /** A failed call leaves the request's entities alone, so the reference runs it on a fork. */
  failedCall: {
    manual: `${MANUAL}#the-requests-manager`,
    getManager: (em: EntityManager, call: Call) => (call.fails ? em.fork() : em),
  },
  /** The request's changes wait for its next flush. The reference flushes them first, and the runs meet after ours. */
  unflushedChanges: {
    manual: `${MANUAL}#the-requests-manager`,
    applies: (call: Call) => call.unflushed.length > 0,
    /** The method does not see them, so it works on other data. */
    conflicts: ([a]: Step, [b]: Step) => a.split(':')[0] === b.split(':')[0],
  },
  /** A returned entity may be a second object for its row. */
  secondObject: {
    manual: `${MANUAL}#the-requests-manager`,
    identify: (entity: unknown) => (entity as Entity | undefined)?.id ?? null,
  },
};

export async function open(version: Version, clientUrl: string, forceUndefined: boolean) {
  const flushed: string[] = [];
  const afterFlush = ({ uow }: FlushEventArgs) => {
    flushed.push(...uow.getChangeSets().map(({ type, meta, entity }) => `${type} ${meta.tableName} ${entity['id']}`));
  };
  // An automatic flush before a query would leave no unflushed changes.
  const orders = await openOrders(version, {
    clientUrl,
    forceUndefined,
    flushMode: 'commit',
    subscribers: [{ afterFlush }],
  });
  const app = await startApplication(orders.orm, { key: `key-${forceUndefined}` });
  return { em: orders.em, driver: orders.driver, app, forceUndefined, flushed, ...defineSteps(orders) };
}

export function generatePrograms(
  { reads, writes, forceUndefined }: Setup,
  seed: number,
  count: number,
): Promise<Program[]> {
  const steps = <T extends object>(table: T, minLength: number, maxLength: number) =>
    fc.array(fc.tuple(anyKeyOf(table), fc.constantFrom(1, 2)), { minLength, maxLength });
  const oneIn = (n: number) => fc.nat(n - 1).map((value) => value === 0);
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
  return fc.sample<Program>(fc.array(call, { minLength: 2, maxLength: 3 }), {
    seed: forceUndefined ? -seed : seed,
    numRuns: count,
    plugins: [fc.unbiased()],
  });
}

/** Returns an entry for each property of each loaded entity, such as `orders 1 total`. */
function describeEntities({ Utils, wrap }: Driver, entities: Entity[]): Observations {
  const { identify } = ALLOWED.secondObject;
  const describe = (value: unknown, kind: string) => {
    if (Utils.isCollection(value))
      return value.isInitialized()
        ? value
            .getItems()
            .map(identify)
            .toSorted((a, b) => a! - b!)
        : 'not loaded';
    if (kind === 'embedded') {
      const address = value as Order['shipping'];
      return [address?.city ?? null, address?.zip ?? null];
    }
    return kind === 'scalar' ? structuredClone(value ?? null) : identify(value);
  };
  const entries = entities
    .filter((entity) => wrap(entity).isInitialized())
    .flatMap((entity) => {
      const { tableName, props } = wrap(entity, true).__meta;
      return props
        .filter((prop) => !prop.embedded)
        .map((prop) => [`${tableName} ${entity.id} ${prop.name}`, describe(entity[prop.name], prop.kind)] as const);
    });
  return Object.fromEntries(entries);
}

const READ_ROWS = `SELECT ${TABLES.map((table) => `(SELECT json_agg(t ORDER BY t::text) FROM ${table} t) AS ${table}`).join()}`;

/** Runs the calls of one request, and returns the observations by name. */
async function runProgram({ em, driver, app, flushed, reads, writes }: Setup, program: Program, isReference: boolean) {
  const stepsByName: Record<Step[0], Perform> = { ...reads, ...writes };
  const seen: Observations = {};
  let n = 100;
  const perform = async (steps: Step[], flushesBetween = false) => {
    const entities = [];
    for (const [name, key] of steps) {
      if (flushesBetween && entities.length > 0) await em.flush();
      entities.push(await stepsByName[name](key, n++));
    }
    return entities.filter((entity) => entity !== undefined);
  };
  await em.execute(RESET);
  for (const [index, given] of program.entries()) {
    const call = { loads: [], unflushed: [], method: [], later: [], ...given };
    const record = (label: string, values: object) => {
      for (const [name, value] of Object.entries(values)) seen[`call ${index}, ${label}: ${name}`] = value;
    };
    const observe = async (moment: string, result: Entity[]) => {
      record(`result ${moment}`, describeEntities(driver, result));
      record(`rows ${moment}`, (await em.execute(READ_ROWS))[0]!);
      record(`entities ${moment}`, describeEntities(driver, [...em.getUnitOfWork().getIdentityMap()] as Entity[]));
    };
    const method = async () => {
      const entities = await perform(call.method, true);
      if (call.fails) throw new Error('declined');
      return entities;
    };
    await perform([...call.loads, ...call.unflushed]);
    const hasUnflushed = ALLOWED.unflushedChanges.applies(call);
    if (hasUnflushed && isReference) await em.flush();
    const running = isReference ? ALLOWED.failedCall.getManager(em, call).transactional(method) : app.run(method);
    const [outcome] = await Promise.allSettled([running]);
    const result = outcome.status === 'fulfilled' ? outcome.value : [];
    const reason = outcome.status === 'rejected' ? (outcome.reason as Error) : undefined;
    if (isReference && reason && reason.message !== 'declined') throw reason;
    record('outcome', { error: reason?.message });
    if (call.collects && !isReference) collectGarbage();
    if (hasUnflushed && !isReference) await em.flush();
    await observe('after the call', result);
    flushed.length = 0;
    if (call.changesResult && result.length > 0) changeReturned(result.at(-1)!, n++);
    await em.flush();
    await perform(call.later, true);
    await em.flush();
    record('next flush', { writes: flushed.toSorted() });
    await observe('after the flush', []);
  }
  return seen;
}

/** Returns the first difference, as text. */
export async function compare(setup: Setup, program: Program): Promise<string[]> {
  const run = (isReference: boolean) =>
    setup.driver.RequestContext.create(setup.em, () => runProgram(setup, program, isReference));
  const expected = await run(true);
  const actual = await run(false).catch((error: unknown): Observations => ({ ...expected, failure: String(error) }));
  const differences = Object.keys({ ...expected, ...actual })
    .filter((name) => !isDeepStrictEqual(expected[name], actual[name]))
    .map((name) => `${name} is ${JSON.stringify(actual[name])} instead of ${JSON.stringify(expected[name])}`);
  if (differences.length === 0) return [];
  const text = JSON.stringify(program, (_, value: unknown) =>
    value === false || isDeepStrictEqual(value, []) ? undefined : value,
  );
  return [`forceUndefined: ${setup.forceUndefined}, ${differences[0]} in ${text}`];
}
