// Refuses a write that the code of a fenced transaction sends on the transaction's client, but without its session.

import { ContextSlot } from '../../../core/async-context/context-slot.js';
import { IF_IN_CALLERS_TRANSACTION } from '../../../core/call/transaction-advice.js';
import { addInterceptor, intercept, type Method } from '../../../core/util/intercept.js';
import { getFields } from '../../check/result-rows.js';
import { clientScopes } from '../../transaction/scope/current-transaction.js';
import { checkQueryOutside } from '../../transaction/scope/query.checks.js';
import { findRunOnClient, isFencedSession, isLateTimer } from './late-operations.js';

const PROBLEM =
  'wrote outside its fenced transaction. This is unsafe: the write is neither fenced nor ' +
  `rolled back. ${IF_IN_CALLERS_TRANSACTION}`;
const WITH_DRIVER =
  `${PROBLEM} Pass the callback's session to every operation, and start no inner transaction. If the write is ` +
  'intended, wrap it in detached().';
/** With `transactionAsyncLocalStorage`, a write in `detached()` still gets the session. */
const WITH_MONGOOSE =
  `${PROBLEM} Set Mongoose's \`transactionAsyncLocalStorage\` and leave out \`session: undefined\`, or pass the ` +
  "transaction's session, which the driver's collections always need. Start no inner transaction. If the write is " +
  'intended, pass `session: null`, or wrap the inner transaction in detached().';

/** The name of the collection to which the calling code saves a document with `session: null`. */
const savedWithoutSession = new ContextSlot<unknown>();
const watchedPrototypes = new WeakSet<object>();
const mongooseClients = new WeakSet<object>();

/**
 * Call this before a write is sent.
 *
 * @param target The collection, database or client.
 * @param session The `session` option of the write.
 * @throws LockUsageError if the write is refused. The transaction then cannot commit.
 */
export function checkWrite(target: unknown, session: unknown): void {
  if (session === null || isFencedSession(session)) return;
  const { client = target, collectionName } = getFields(target);
  const isIntendedSave = collectionName !== undefined && collectionName === savedWithoutSession.getStore();
  if (isIntendedSave) return;

  const run = findRunOnClient(client);
  if (!run) return;
  // A registered Mongoose connection has a second unit of work inside the first. Methods join that one, so use it.
  const unit = clientScopes.find(({ tx }) => tx === run.session)?.unit ?? run.unit;
  checkQueryOutside(unit, true, mongooseClients.has(client as object) ? WITH_MONGOOSE : WITH_DRIVER);
}

/** Unlike Mongoose's other writes, `save()` and `create()` do not pass `session: null` on to the driver. */
export function watchMongoose(connection: object, client: object): void {
  mongooseClients.add(client);
  const { Model, transactionAsyncLocalStorage } = getFields(getFields(connection)['base']);
  if (transactionAsyncLocalStorage) intercept(transactionAsyncLocalStorage, 'getStore', hideFromLateTimer);

  const { prototype } = getFields(Model) as { prototype?: object };
  if (!prototype || watchedPrototypes.has(prototype)) return;
  watchedPrototypes.add(prototype);

  for (const name of ['save', '$save']) {
    addInterceptor(prototype, name, (args, save, document) => {
      if (getFields(args[0])['session'] !== null) return save(...args);
      const { collectionName } = getFields(getFields(document)['collection']);
      return savedWithoutSession.run(collectionName, save, ...args);
    });
  }
}

/** Mongoose would give the ended session to the operations of a late timer (see late-timers.ts). */
function hideFromLateTimer(args: unknown[], getStore: Method): unknown {
  const store = getStore(...args);
  return store !== undefined && isLateTimer(getFields(store)['session']) ? undefined : store;
}
