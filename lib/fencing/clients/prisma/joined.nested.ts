// Implements `$transaction()` for a registered `PrismaClient`. Inside a fenced transaction, the call becomes a part of
// it (see parts.ts), and everything rolls back if the call fails. It uses no savepoint, because a query that was built
// before the savepoint could run inside it, and be undone with it.

import { bindSlots } from '../../../core/async-context/context-slot.js';
import type { Method } from '../../../core/util/intercept.js';
import { getFields } from '../../check/result-rows.js';
import { NESTED, NESTED_OPTIONS, refuse } from '../joined.client.js';
import { checkNestedCall, type ClientCall, hasRegisteredExtensions, nestedCalls } from './joined.extensions.js';
import { findOwnScope } from './joined.registry.js';
import { getTransaction, type PrismaInternals } from './prisma.internals.js';
import { runInOrder } from './prisma.view.js';

/**
 * @param args The arguments of `$transaction()`: a callback or an array of queries, and the options.
 * @param begin Runs Prisma's own `$transaction()`, if there is no fenced transaction to join.
 */
export async function runTransaction(client: PrismaInternals, args: unknown[], begin: () => unknown): Promise<unknown> {
  findOwnScope(client)?.unit.assertInTime();
  // The call joins whichever transaction a query on this client would join.
  const transaction = getTransaction(client);
  const joined = transaction?.joined;
  if (!joined) return await begin();

  const { unit } = joined;
  const call: ClientCall = { unit, isRegisteredClient: hasRegisteredExtensions(client, joined) };
  checkNestedCall(call);

  const [work, options] = args;

  const runPart = async (): Promise<unknown> => {
    if (getFields(options)['isolationLevel']) refuse(unit, NESTED_OPTIONS);
    if (typeof work !== 'function') return await runInOrder(work as Iterable<unknown>);
    const enter = captureContext(call);
    // Prisma passes this record with each query of `tx`. It names the fenced transaction, so no new one begins.
    const partTransaction = { ...transaction, joined: { ...joined, enter } };
    const prismaTx = client._createItxClient(partTransaction) as PrismaInternals;
    // A call on `tx` always finds that record and joins, so it never invokes `begin`.
    const $transaction: Method = (...innerArgs) => enter(() => runTransaction(tx, innerArgs, begin));
    // The callback gets Prisma's client for the record, with our `$transaction()`.
    const tx: PrismaInternals = addOwnMembers(prismaTx, { $transaction });
    return await (work as Method)(tx);
  };

  // A timer must not keep the units of earlier calls alive.
  const enclosing = nestedCalls.getStore()?.filter((outer) => !outer.unit.isSettled) ?? [];
  const runInCall = (): Promise<unknown> => nestedCalls.run([...enclosing, call], runPart);
  return await unit.parts.inTurn(() => unit.parts.join('transaction', NESTED, runInCall));
}

/**
 * Returns a function that runs a task in the current async context, which is that of `call`, unless the task is already
 * inside that call. The application may pass `tx` to a task queue of its own, which runs the query in an unrelated
 * context. If a hook of that query uses the base client, the hook's query must join too.
 */
function captureContext(call: ClientCall): (task: Method) => unknown {
  const runInCapturedContext = bindSlots((task: Method) => task());

  return (task) => {
    const isInsideCall = call.unit.isOwner && nestedCalls.getStore()?.includes(call) === true;
    return isInsideCall ? task() : runInCapturedContext(task);
  };
}

/**
 * Returns a view of `tx` with `members`. If the callback assigns a property to the view, `members` stores it. Prisma's
 * `tx` would store it on the client, where it would outlive the call.
 */
function addOwnMembers(tx: PrismaInternals, members: object): PrismaInternals {
  return new Proxy(tx, {
    get: (_, name) => Reflect.get(Object.hasOwn(members, name) ? members : tx, name) as unknown,
    set: (_, name, value) => Reflect.set(members, name, value),
  });
}
