// A PrismaClient whose queries join the fenced transaction of their caller. The client and all its extended clients build
// a query with the inherited `_createPrismaPromise()`, which chooses the transaction, and send it through `_request()`.

import { LockUsageError } from '../../../core/contract/errors.js';
import { bindSlots, ContextSlot } from '../../../core/async-context/context-slot.js';
import { ignoreErrors } from '../../../core/util/ignore-errors.js';
import { addInterceptor, type Method } from '../../../core/util/intercept.js';
import { getFields } from '../../check/result-rows.js';
import { checkQueryInside, reportMistake } from '../../transaction/scope/query.checks.js';
import type { UnitOfWork } from '../../transaction/scope/unit-of-work.js';
import { getSql, listStatements } from '../../transaction/statements/transaction-control.js';
import { checkOutside, findScope, getAccess, NESTED, NESTED_OPTIONS, overlay, refuse } from '../joined.client.js';
import { getRoot, getTransaction, joinedClients, type PrismaInternals, type Request } from './prisma.internals.js';
import { watchedTransactions } from './prisma.requests.js';
import { runInOrder } from './prisma.view.js';

export type PrismaClass = new (...args: unknown[]) => PrismaInternals;

const FIELDS = ['_originalClient', '_createPrismaPromise', '_extensions', '_runtimeDataModel'];
const UNSUPPORTED = 'which joinTransactions() relies on. Upgrade nestjs-locked, or use Prisma 6 or 7.';
const EXTENSION =
  'A Prisma extension has started a transaction or changed a setting, which would last until the method ends. For ' +
  'row-level security, use the client without that extension, and call set_config() at the start of the method.';
const SETTING =
  'changed a setting in a nested $transaction(). This is unsafe if an extension relies on its end, because the setting ' +
  'lasts until the method ends. Call set_config() directly in the method, and reset it there.';
const OTHER_INSTANCE =
  'wrote through a second instance of its Prisma service. This is unsafe: the write is neither fenced nor rolled back. ' +
  'List the service in the `providers` of only one module. If it is for another database, register it too, or use detached().';

/** The unit in which the hooks of a query are running, and whether they are those of the registered client. */
const hooks = new ContextSlot<{ readonly unit: object; readonly areRegistered: boolean }>();

/** The nested `$transaction()` calls around the calling code, and whether each is one of the registered client. */
const nested = new ContextSlot<readonly { readonly unit: UnitOfWork; readonly isRegistered: boolean }[]>();

const findOwnScope = (client: unknown) => findScope<object>((other) => getRoot(other) === getRoot(client));
const haveSameExtensions = (a: unknown, b: unknown) => getFields(a)['_extensions'] === getFields(b)['_extensions'];

export function joinPrismaClass(Base: PrismaClass): PrismaClass {
  return class PrismaClient extends Base {
    constructor(...args: unknown[]) {
      super(...args);
      if (!FIELDS.some((name) => getFields(this)[name])) return; // A mock has none of them.
      const missing = [...FIELDS, '_request', '_createItxClient'].find((name) => !getFields(this)[name]);
      if (missing) throw new LockUsageError(`This version of Prisma has no \`${missing}\`, ${UNSUPPORTED}`);
      joinedClients.set(getRoot(this), { service: new.target });
      addInterceptor(getRoot(this), '_createPrismaPromise', buildQuery.bind(undefined, getRoot(this)));
      addInterceptor(getRoot(this), '_request', sendRequest);
      const models = Object.keys(this._runtimeDataModel.models).map((name) => name.toLowerCase());
      return createJoinedView(this, listGetters(new.target.prototype, PrismaClient.prototype, models));
    }

    /** A call on `super` or `$parent` does not pass through the view. */
    override $transaction(...args: unknown[]): unknown {
      const begin = (): unknown => super.$transaction(...args);
      return joinedClients.has(getRoot(this)) ? nest(this, args, begin) : begin();
    }
  };
}

/** Omits a getter that is named like a model, which Prisma ignores too. */
function listGetters(prototype: object, base: object, models: string[]): PropertyDescriptorMap {
  if (prototype === base) return {};
  const members = Object.entries(Object.getOwnPropertyDescriptors(prototype));
  const own = members.filter(([name, member]) => 'get' in member && !models.includes(name.toLowerCase()));
  return { ...listGetters(Object.getPrototypeOf(prototype) as object, base, models), ...Object.fromEntries(own) };
}

/** Prisma would run the getters of a subclass on an object without models. */
function createJoinedView(client: PrismaInternals, getters: PropertyDescriptorMap): PrismaInternals {
  const $transaction: Method = (...args) =>
    nest(view, args, () => client.$transaction.apply(view, args), client.$transaction !== getRoot(client).$transaction);
  const $extends: Method = (extension) => {
    const family = joinedClients.get(getRoot(client));
    if (family && ['model', 'client', 'result'].some((name) => getFields(extension)[name])) family.hasOwnMethods = true;
    const extended = client.$extends.call(view, extension) as PrismaInternals;
    return typeof extension === 'function' ? extended : createJoinedView(extended, getters);
  };
  const view: PrismaInternals = overlay(client, Object.defineProperties({ $transaction, $extends }, getters));
  return view;
}

/** A query belongs to the place where it was built. One from before a transaction joins the one that first awaits it. */
function buildQuery(root: object, [start, spec]: unknown[], create: Method): unknown {
  // If the scope refuses the query, sendRequest() throws that error.
  const join = (scope: typeof builtIn) =>
    scope && ignoreErrors(() => scope.unit.acceptsQueries()) && { ...getTransaction(scope.tx), joined: scope };
  const builtIn = findOwnScope(root);
  const [own, startInPlace] = [join(builtIn) || undefined, builtIn ? bindSlots(start as Method) : (start as Method)];
  return create((batch: unknown) => {
    const awaitedIn = findOwnScope(root);
    const other = batch ?? (!own && awaitedIn !== builtIn && join(awaitedIn));
    // Its hooks belong to the part that waits for it, as in `$transaction([...])`.
    const isInPart = own && awaitedIn === builtIn && own.joined.unit.isOwner && own.joined.unit.isInPart;
    return other || isInPart ? (start as Method)(other || own) : startInPlace(own);
  }, spec);
}

/** Checks a query. A `tx` from outside the fenced transaction is a mistake, unlike that of currentTransaction(). */
function sendRequest([request]: [Request], send: Method, client: unknown): unknown {
  const { action, args, transaction: { id, joined } = {} } = request;
  const sql = action.endsWith('Raw') ? getSql(Array.isArray(args) ? args[0] : args) : '';
  const access = () => (sql ? getAccess(sql) : /^(?:create|update|upsert|delete)/.test(action) ? 'write' : 'read');
  const scope = joined ?? findOwnScope(client);
  if (!scope) {
    const { service, isRegistered } = joinedClients.get(getRoot(client)) ?? {};
    const unit = isRegistered ? undefined : findScope((c) => joinedClients.get(getRoot(c))?.service === service)?.unit;
    // In a transaction, a statement that names no table, such as DO or CALL, probably writes too.
    const mayWrite = () => access() === 'write' || (id !== undefined && access() === 'none');
    if (unit?.acceptsQueries() && mayWrite()) reportMistake(unit, 'fencing-second-instance', OTHER_INSTANCE);
    return send(request);
  }
  const [{ unit }, watched] = [scope, watchedTransactions.get(id)];
  const isRegistered = haveSameExtensions(client, scope.client);
  if (joined) {
    if (id === undefined) refuse(unit, `The fenced transaction has no \`tx\` of Prisma, ${UNSUPPORTED}`);
    const refusal = sql && watched?.monitor.refuseControl(sql);
    if (refusal) throw refusal;
    checkQueryInside(unit, access() === 'write');
  } else if (!watched && (id === undefined || id !== getTransaction(scope.tx)?.id)) {
    unit.assertInTime();
    checkOutside(unit, access());
  }
  const run = (): unknown => {
    if ((joined ?? watched) && changesSetting(sql)) checkSetting(unit, client);
    return hooks.run({ unit, areRegistered: isRegistered }, send, request);
  };
  return joined?.enter ? joined.enter(run) : run();
}

function changesSetting(sql: string): boolean {
  return (
    /\bset_config\b|\bSET\s+LOCAL\s+\w/i.test(sql) ||
    listStatements(sql, 'postgres').some((text) => /^SET\b/i.test(text))
  );
}

/** An extension expects a setting to end with its own transaction, but here it would last until the method ends. */
function checkSetting(unit: UnitOfWork, client: unknown): void {
  const [hook, outer] = [hooks.getStore(), nested.getStore()?.filter((each) => each.unit === unit) ?? []];
  const [isInHook, isNested] = [hook?.unit === unit, outer.length > 0];
  if ((isInHook && !hook?.areRegistered) || outer.some(({ isRegistered }) => !isRegistered)) refuse(unit, EXTENSION);
  // The method of an extension may have begun it on the registered client, which looks like the application's own call.
  if (isNested && !isInHook && joinedClients.get(getRoot(client))?.hasOwnMethods)
    unit.warn('fencing-prisma-setting', SETTING);
}

/**
 * Uses no savepoint, because a query that was built before one could run in it, and be undone with it.
 *
 * @param isReplaced Whether an extension has its own `$transaction()`, which is skipped.
 */
async function nest(client: PrismaInternals, args: unknown[], begin: Method, isReplaced = false): Promise<unknown> {
  findOwnScope(client)?.unit.assertInTime();
  const [[work, options], transaction, hook] = [args, getTransaction(client), hooks.getStore()];
  const joined = transaction?.joined;
  if (!joined) return await begin();
  const [{ unit }, isInHook] = [joined, hook?.unit === joined.unit];
  const self = { unit, isRegistered: haveSameExtensions(client, joined.client) };
  if (self.isRegistered ? isInHook && !hook?.areRegistered : isInHook || isReplaced) refuse(unit, EXTENSION);
  const part = async (): Promise<unknown> => {
    if (getFields(options)['isolationLevel']) refuse(unit, NESTED_OPTIONS);
    if (typeof work !== 'function') return await runInOrder(work as Iterable<unknown>);
    // In another async context, such as a queue's, a hook that uses the base client must join too.
    const runHere = bindSlots((task: Method) => task());
    const enter = (task: Method): unknown =>
      unit.isOwner && nested.getStore()?.includes(self) ? task() : runHere(task);
    const bound = client._createItxClient({ ...transaction, joined: { ...joined, enter } }) as PrismaInternals;
    // Prisma's `tx` would pass an assignment on to the client.
    const own = { $transaction: (...inner: unknown[]) => enter(() => nest(tx, inner, begin)) };
    const tx: PrismaInternals = new Proxy(bound, {
      get: (target, name) => Reflect.get(Object.hasOwn(own, name) ? own : target, name) as unknown,
      set: (_, name, value) => Reflect.set(own, name, value),
    });
    return await (work as Method)(tx);
  };
  // A timer must not keep the units of earlier calls alive.
  const enclosing = nested.getStore()?.filter((each) => !each.unit.isSettled) ?? [];
  return await unit.inTurn(() => unit.join('transaction', NESTED, () => nested.run([...enclosing, self], part)));
}
