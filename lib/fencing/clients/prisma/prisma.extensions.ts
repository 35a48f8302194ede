/*
 * A query extension can move a query of an interactive transaction to another transaction, as Prisma's example for
 * row-level security does. Only running the extension shows that, so the client is changed to notice a `$transaction()`
 * that starts while it handles a query of an interactive transaction.
 */

import { ContextSlot } from '../../../core/async-context/context-slot.js';
import { warn } from '../../../core/warnings/warn.js';
import { intercept } from '../../../core/util/intercept.js';
import { clientScopes } from '../../transaction/scope/current-transaction.js';
import { refuseIfStrict } from '../../transaction/scope/report-mistake.js';
import { getRoot, getTransaction, type PrismaInternals, type Request } from './prisma.internals.js';

const OWN_TRANSACTION =
  'A Prisma extension has started its own transaction for a query of another one. This is unsafe: such writes are ' +
  'neither fenced nor rolled back. For row-level security, register the client without that extension, and call ' +
  'set_config(name, value, true) on currentTransaction(prisma) at the start of the method.';

const isHandlingQuery = new ContextSlot<true>();
const watchedClients = new WeakSet<object>();

export function watchExtensions({ _originalClient: root, _extensions: extensions }: Partial<PrismaInternals>): void {
  if (!root) return;
  const hasExtensions = extensions?.isEmpty?.() === false;
  if (!hasExtensions || watchedClients.has(root)) return;
  watchedClients.add(root);
  intercept(root, '_request', (args, request) => {
    const { transaction } = args[0] as Request;
    return transaction?.kind === 'itx' ? isHandlingQuery.run(true, request, ...args) : request(...args);
  });
  let hasWarned = false;
  intercept(root, '$transaction', (args, begin, client) => {
    // joined.extensions.ts decides about a transaction that joins.
    if (!isHandlingQuery.getStore() || getTransaction(client)?.joined) return begin(...args);
    return (async () => {
      const scope = clientScopes.find(({ client }) => getRoot(client) === root);

      if (scope?.unit?.sharesCaller && scope.unit.state !== 'committed') {
        refuseIfStrict(scope.unit, 'fencing-prisma-extension', OWN_TRANSACTION);
      }

      if (!hasWarned) warn('fencing-prisma-extension', OWN_TRANSACTION);
      hasWarned = true;
      return await begin(...args);
    })();
  });
}
