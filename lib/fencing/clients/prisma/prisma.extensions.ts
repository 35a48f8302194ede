/*
 * A query extension can move a query of an interactive transaction to another transaction, as Prisma's example for
 * row-level security does. Only running the extension shows that, so the client is changed to notice a `$transaction()`
 * that starts while it handles a query of an interactive transaction.
 */

import { ContextSlot } from '../../../core/util/context-slot.js';
import { warn } from '../../../core/util/warn.js';
import { intercept } from '../../../core/util/intercept.js';

interface PrismaInternals {
  /** The object from which all extended clients and their transactions inherit. */
  readonly _originalClient?: object;
  readonly _extensions?: { isEmpty?(): boolean };
}

const isHandlingQuery = new ContextSlot<true>();
const watchedClients = new WeakSet<object>();

export function watchExtensions({ _originalClient: root, _extensions: extensions }: PrismaInternals): void {
  if (!root || extensions?.isEmpty?.() !== false || watchedClients.has(root)) return;
  watchedClients.add(root);
  const restoreRequest = intercept(root, '_request', (args, request) => {
    const { transaction } = Object(args[0]) as { transaction?: { kind?: unknown } };
    return transaction?.kind === 'itx' ? isHandlingQuery.run(true, request, ...args) : request(...args);
  });
  const restoreTransaction = intercept(root, '$transaction', (args, begin) => {
    if (isHandlingQuery.getStore()) {
      restoreRequest();
      restoreTransaction();
      warn(
        'fencing-prisma-extension',
        'A Prisma extension has started its own transaction for a query of another one. This is unsafe: such writes are ' +
          'neither fenced nor rolled back. For row-level security, register the client without that extension, and call ' +
          'set_config() on currentTransaction() at the start of the method.',
      );
    }
    return begin(...args);
  });
}
