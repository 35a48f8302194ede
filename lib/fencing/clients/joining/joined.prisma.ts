// A PrismaClient that builds each query on the fenced transaction of its caller. Prisma binds a query to a transaction
// when it is built, but sends it when it is awaited, so one that was built before the transaction must be refused.

import type { Method } from '../../../core/util/intercept.js';
import { getFields } from '../../check/result-rows.js';
import type { Methods } from '../../transaction/client/transaction-client.js';
import { checkQueryInside, reportMistake } from '../../transaction/scope/query.checks.js';
import { markUsed } from '../../transaction/scope/usage.check.js';
import { getSql } from '../../transaction/statements/transaction-control.js';
import { PRISMA_OPTIONS, registeredClients } from '../prisma/prisma.client.js';
import { runInOrder } from '../prisma/prisma.view.js';
import {
  type Access,
  checkOutside,
  type FencedScope,
  findScope,
  getAccess,
  getView,
  NESTED,
  NESTED_OPTIONS,
  overlay,
  refuse,
} from './joined.client.js';
import { call, guardQuery, rejectQuery } from './lazy-query.js';

export type PrismaClass = new (...args: unknown[]) => object;
/** Chooses the client on which `build` creates a query. */
type Route = (build: (client: object) => unknown, readAccess: () => Access) => unknown;

const RAW_METHODS = ['$queryRaw', '$queryRawUnsafe', '$queryRawTyped', '$executeRaw', '$executeRawUnsafe'];
const READS = /^(?:find(?:Unique|First|Many)(?:OrThrow)?|count|aggregate|groupBy)$/;
const WRITES = /^(?:create|update|upsert|delete)(?:Many(?:AndReturn)?)?$/;

const BUILT_BEFORE =
  'This Prisma query was built before the fenced transaction, and cannot join it. Build it inside the method.';
const OTHER_VARIANT =
  'This Prisma client cannot join the fenced transaction, because $extends() has given it other extensions than the ' +
  'registered one. Use the client that you pass to prismaTransactions().';
const OTHER_INSTANCE =
  'wrote through a second instance of its Prisma service. This is unsafe: the write is neither fenced nor rolled back. ' +
  'List the service in the `providers` of only one module. If it is for another database, register it too, or use detached().';

/** Shared by an instance and all its extended clients. */
interface Family {
  readonly service: object;
}

const families = new WeakMap<object, Family>();

export function joinPrismaClass(Base: PrismaClass): PrismaClass {
  class PrismaClient extends Base {
    constructor(...args: unknown[]) {
      super(...args);
      return joinClient(this, { service: new.target }, listAccessors(new.target.prototype, PrismaClient.prototype));
    }
  }
  // A call such as `super.$transaction()` does not pass through the view.
  for (const name of [...RAW_METHODS, '$transaction']) {
    function value(this: object, ...args: unknown[]): unknown {
      const view = getView(this);
      return Reflect.apply(getFields(families.has(view) ? view : Base.prototype)[name] as Method, this, args);
    }
    Object.defineProperty(PrismaClient.prototype, name, { value, writable: true, configurable: true });
  }
  return PrismaClient;
}

/** Prisma would run the getters of a subclass on its own object, which does not join. */
function listAccessors(prototype: object, base: object): PropertyDescriptorMap {
  if (prototype === base) return {};
  const own = Object.entries(Object.getOwnPropertyDescriptors(prototype)).filter(([, member]) => 'get' in member);
  return { ...listAccessors(Object.getPrototypeOf(prototype) as object, base), ...Object.fromEntries(own) };
}

function joinClient(client: object, family: Family, accessors: PropertyDescriptorMap): object {
  const isRelated = (other: object): boolean => families.get(other) === family;
  const isSameService = (other: object): boolean => families.get(other)?.service === family.service;

  /** Returns the transaction if the calling code joins it, and otherwise checks the query. */
  const enter = (scope: FencedScope<object> | undefined, readAccess: () => Access): typeof scope => {
    if (scope?.unit.acceptsQueries()) return getView(scope.client) === view ? scope : refuse(scope.unit, OTHER_VARIANT);
    if (scope) checkOutside(scope.unit, readAccess());
    const other = scope || registeredClients.has(view) ? undefined : findScope(isSameService)?.unit;
    if (other?.acceptsQueries() && readAccess() === 'write')
      reportMistake(other, 'fencing-second-instance', OTHER_INSTANCE);
    return undefined;
  };
  const route: Route = (build, readAccess) => {
    const builtIn = findScope<object>(isRelated);
    const own = enter(builtIn, readAccess);
    if (own) return routeInside(own)(build, readAccess);
    return guardQuery(build(client), () => {
      const scope = findScope(isRelated);
      if (scope !== builtIn && scope?.unit.acceptsQueries()) refuse(scope.unit, BUILT_BEFORE);
    });
  };
  const $transaction: Method = async (...args) => {
    // The queries of an array have been checked, and a fenced transaction is no mistake.
    const mayWrite = typeof args[0] === 'function' && getFields(args[1])['timeout'] !== PRISMA_OPTIONS.timeout;
    const scope = findScope<object>(isRelated);
    const own = enter(scope, () => (mayWrite && !scope ? 'write' : 'none'));
    if (mayWrite && !own) args[0] = checkQueries(isRelated, args[0] as Method);
    return await (own ? nestInside(own)(...args) : call(client, '$transaction', args));
  };
  const $extends: Method = (extension) => {
    const extended = (client as Methods<'$extends', object>).$extends.call(view, extension);
    return families.has(extended) ? extended : joinClient(extended, family, accessors);
  };

  const view = routeQueries(client, route, Object.defineProperties({ $transaction, $extends }, accessors));
  families.set(view, family);
  return view;
}

/** Checks each query of a separate transaction, which may also enclose a fenced one. A read is no mistake. */
function checkQueries(isRelated: (client: object) => boolean, work: Method): (tx: object) => unknown {
  return (tx) => {
    const route: Route = (build, readAccess) => {
      const scope = findScope(isRelated);
      // A hand-written client runs the fenced transaction itself in this way.
      if (scope && getView(scope.tx) !== view) checkOutside(scope.unit, readAccess());
      return build(tx);
    };
    const view = routeQueries(tx, route, {});
    // Wrapping the models of every ordinary transaction would slow it down.
    return work(
      new Proxy(tx, { get: (_, name, self) => Reflect.get(findScope(isRelated) ? view : tx, name, self) as unknown }),
    );
  };
}

function routeInside({ tx, unit }: FencedScope<object>): Route {
  markUsed(tx);
  return (build, readAccess) => {
    checkQueryInside(unit, readAccess() === 'write');
    return build(tx);
  };
}

/** Uses no savepoint, because a query that was built before one could run in it, and be undone with it. */
function nestInside(scope: FencedScope<object>): Method {
  const $transaction: Method = (work, options) =>
    scope.unit.join('transaction', NESTED, () => {
      if (getFields(options)['isolationLevel']) refuse(scope.unit, NESTED_OPTIONS);
      if (typeof work !== 'function') return runInOrder(work as Iterable<unknown>);
      return (work as Method)(routeQueries(scope.tx, routeInside(scope), { $transaction }));
    });
  return $transaction;
}

/** Returns a view of a client or transaction with `members`, whose raw queries and models use `route`. */
function routeQueries(client: object, route: Route, members: Record<string, unknown>): object {
  const send: Route = (build, readAccess) => {
    try {
      return route(build, readAccess);
    } catch (error) {
      return rejectQuery(error as Error);
    }
  };
  for (const name of RAW_METHODS)
    members[name] = (...args: unknown[]) =>
      send(
        (target) => call(target, name, args),
        () => getAccess(getSql(args[0])),
      );

  return overlay(client, members, (key) => {
    const original = getFields(getFields(client)[key]);
    if (!('$name' in original) || String(original['$name']).toLowerCase() !== key.toLowerCase()) return;
    const model = (members[key] = { ...original });
    for (const name of Object.keys(model).filter((each) => READS.test(each) || WRITES.test(each))) {
      const readAccess = (): Access => (WRITES.test(name) ? 'write' : 'read');
      model[name] = (...args: unknown[]) =>
        send((target) => call(target === client ? original : getFields(target)[key], name, args), readAccess);
    }
  });
}
