/*
 *     @Locked('tree')
 *     walk(levels: number): Observable<number> {
 *       return levels > 0 ? this.walk(levels - 1) : of(1);
 *     }
 *
 * rxjs passes a value up through all levels, and an unsubscribe down, in one call stack. Several hundred locked levels
 * would overflow it, and rxjs reports that as an uncaught exception.
 *
 * So a step that is nested too deeply waits until the stack has unwound to the outermost step, which then runs it. All steps
 * keep their order, and end before the outermost one returns, so a synchronous source still stops at once.
 */

import { captureContext } from '../../core/async-context/root-context.js';

/** Leaves most of the stack to the application's own operators. */
const MAX_NESTED_STEPS = 50;

let depth = 0;
/** Empty whenever no step is running. */
const postponed: (() => void)[] = [];

/** Runs `step` in the current async context: at once, or else before the outermost enclosing step returns. */
export function runTrampolined(step: () => void): void {
  if (depth >= MAX_NESTED_STEPS || postponed.length > 0) {
    const runInContext = captureContext();
    postponed.push(() => runInContext(step));
    return;
  }

  depth++;

  try {
    step();
  } finally {
    if (depth === 1) runPostponed();
    depth--;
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
