/*
 * Lets `detached()` also cover a lazy result, which starts its work only when somebody calls its `then()`:
 *
 *     await detached(() => knex('audit').insert(entry));
 *
 * A query builder sends its query only when it is awaited, which is after `detached()` has returned. Starting it earlier,
 * or returning a promise instead, would break a chain such as `.where()`, and Prisma's `$transaction([...])`.
 */

import { bindSlots } from '../async-context/context-slot.js';
import { getCaller } from '../async-context/current-caller.js';
import { intercept, type Method } from '../util/intercept.js';

/** A subclass of Promise can be lazy too, as are the queries of `postgres`. */
export function mayBeLazy(result: unknown): result is PromiseLike<unknown> {
  const candidate = result as Partial<PromiseLike<unknown>> | null | undefined;
  return typeof candidate?.then === 'function' && candidate.constructor !== Promise;
}

/**
 * Patches `lazy` so that its work starts inside `enter`, which sets up an async context. The callbacks of `then()`
 * still run in the context of the code that has passed them.
 */
export function startWithin(lazy: PromiseLike<unknown>, enter: (start: () => unknown) => unknown): void {
  const caller = getCaller();

  for (const name of ['then', 'catch', 'finally']) {
    intercept(lazy, name, (args, start) => {
      // The application may keep a builder, and await it in a later transaction, which has another "caller" (see
      // `current-caller.ts`). The query then belongs to that transaction.
      if (getCaller() !== caller) return start(...args);
      const callbacks = args.map((value) => (typeof value === 'function' ? bindSlots(value as Method) : value));
      return enter(() => start(...callbacks));
    });
  }
}
