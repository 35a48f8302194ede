import { setImmediate } from 'node:timers/promises';
import type { LockAdapter } from '../support/adapter.js';

/**
 * The negative control, which must fail every mutual-exclusion check. All callers in one event-loop iteration enter the
 * critical section together.
 */
export function open(): LockAdapter {
  let nextIteration: Promise<unknown> | undefined;
  return {
    acquire: async () => {
      nextIteration ??= setImmediate().finally(() => {
        nextIteration = undefined;
      });
      await nextIteration;
      return () => Promise.resolve(true);
    },
    close: () => Promise.resolve(),
  };
}
