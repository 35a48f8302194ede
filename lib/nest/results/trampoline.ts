/*
 * Keeps deeply nested locked Observables from overflowing the stack, as in this recursion:
 *
 *     @Locked('tree')
 *     walk(levels: number): Observable<number> {
 *       return levels > 0 ? this.walk(levels - 1) : of(1);
 *     }
 *
 * rxjs passes a value up through all levels, and an unsubscribe down, in one call stack. Several hundred locked levels
 * would overflow it, and rxjs reports that as an uncaught exception.
 *
 * A "step" passes one value, ending or unsubscribe through one level (see `held-subscription.ts`). If the stack is
 * nearly full, a step waits until the stack has unwound to the outermost step, which then runs it. All steps keep their
 * order, and end before the outermost one returns, so a synchronous source still stops at once.
 *
 * Operators can notice a postponed step: one that emits several values continues before the first has arrived. That is why
 * the free stack decides, and not a fixed depth, which would also affect recursions that fit.
 */

import { captureContext } from '../../core/async-context/root-context.js';

/** A check takes microseconds, so shallow nesting has none. */
const STEPS_PER_CHECK = 8;
/** 256 KB, about a quarter of Node's stack, for the application's operators and the steps until the next check. */
const RESERVED_STACK_SLOTS = 32_768;

let depth = 0;
let stackFiller: unknown[] | undefined;
const postponed: (() => void)[] = [];

/** Runs `step` in the current async context: at once, or else before the outermost enclosing step returns. */
export function runTrampolined(step: () => void): void {
  if (mustPostpone()) {
    const runInContext = captureContext();
    postponed.push(() => runInContext(step));
    return;
  }

  depth++;

  try {
    step();
  } finally {
    try {
      if (depth === 1) runPostponed();
    } finally {
      // Even the call above can overflow the stack. No later step would then be the outermost one.
      depth--;
    }
  }
}

function mustPostpone(): boolean {
  if (depth === 0) return false;
  return postponed.length > 0 || (depth % STEPS_PER_CHECK === 0 && isStackNearlyFull());
}

/** Tests whether a call with that many arguments overflows the stack. Each argument takes one slot. */
function isStackNearlyFull(): boolean {
  stackFiller ??= Array.from({ length: RESERVED_STACK_SLOTS });

  try {
    Reflect.apply(() => undefined, undefined, stackFiller);
    return false;
  } catch {
    return true;
  }
}

function runPostponed(): void {
  for (let step = postponed.shift(); step; step = postponed.shift()) {
    try {
      step();
    } catch (error) {
      // The code that could catch this has returned, and the other steps must still release their locks. rxjs reports the
      // errors of a subscriber in the same way.
      queueMicrotask(() => {
        throw error;
      });
    }
  }
}
