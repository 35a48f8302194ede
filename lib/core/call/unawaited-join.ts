/*
 * Warns about a reentrant call whose holder is not waiting for it, so that both run at the same time.
 *
 * V8's async stack trace lists the async functions that wait for the running code. Each locked call waits for its
 * callback at the same `await` in `CallRunner.run`, so the trace of a reentrant call has that frame once for the call itself
 * and once for each enclosing call that waits for it. V8 cannot follow a promise that is settled by a callback or is
 * awaited later. The result is therefore only a hint, and never decides who gets a lock.
 *
 * The check reads the first `CHECKED_CALLS` nested calls of each method that does not set `reentrant`. It does not
 * cover `@UseLock`, Observables, streams, jobs, leaders, `once()` or fenced transactions with Knex, and is off on Bun.
 * It warns by mistake if the holder waits through a callback, as with `lastValueFrom()` or a task queue. Code that
 * is compiled for a target below ES2017, such as typeorm-transactional, turns every `await` into a callback.
 */

import { setImmediate } from 'node:timers/promises';
import { getLeaseScope, listScopes } from '../lease/lease-scope.js';
import type { InternalLease } from '../lease/internal-lease.js';
import { describeCaller } from '../operations/describe-lock.js';
import { quote } from '../util/record-text.js';
import { warn } from '../warnings/warn.js';
import { SubscriberJoinDetector } from './subscriber-join.js';

/** A stack trace costs up to 0.2 ms, so only the first reentrant calls of a method are checked. */
const CHECKED_CALLS = 100;
const MAX_METHODS = 1_000;
const MAX_FRAMES = 200;

const untraceableCalls = new WeakSet<readonly InternalLease[]>();

/** Exempts the current call from the check, because it waits through callbacks, as for a stream or an Observable. */
export function markCallUntraceable(): void {
  const scope = getLeaseScope();
  if (scope) untraceableCalls.add(scope.leases);
}

/** Checks the reentrant calls of one Locker, and warns once per method. */
export class UnawaitedJoinDetector {
  /** By method; -1 after its warning. */
  readonly #checksLeft = new Map<string, number>();
  readonly #subscriberJoins = new SubscriberJoinDetector();

  /**
   * Checks a call that has just started: after one iteration of the event loop, or at its end if that comes first.
   *
   * @param callback identifies a call that has no `method` option
   * @returns what `CallRunner.run` must await in place of `result`
   */
  watch(leases: readonly InternalLease[], callback: object, result: unknown): unknown {
    // Readers may overlap.
    const joined = leases.find((lease) => lease.isReentrant && !lease.isReadLock);
    if (!joined || joined.settings.reentrant) return result;
    const method = joined.settings.method ?? Function.prototype.toString.call(callback);
    this.#subscriberJoins.check(joined, method);

    const checksLeft = this.#checksLeft.get(method) ?? (this.#checksLeft.size < MAX_METHODS ? CHECKED_CALLS : 0);
    if (checksLeft <= 0) return result;
    this.#checksLeft.set(method, checksLeft - 1);

    let isChecked = false;
    const check = (): void => {
      if (isChecked || this.#checksLeft.get(method) === -1) return;
      isChecked = true;
      if (!isUnawaited(leases, joined)) return;
      this.#checksLeft.set(method, -1);
      warn(
        'reentrancy-unawaited-call',
        `The lease on ${quote(joined.storeKey)} was joined by ${describeCaller(joined.settings)}, but its holder does not seem to wait for that call, so both may run at the same time. If the holder does wait, set \`reentrant: true\` on the nested call: a decorator such as @Transactional(), or a compiler target below ES2017, can hide an \`await\` from this check. Otherwise start the call inside detached(), or set \`reentrant: false\`, to make it wait for the lock.`,
      );
    };

    // V8 stops at a promise with several consumers, so `result` must have only one.
    return Promise.race([checkAtEnd(result, check), checkAfterIteration(check)]);
  }
}

async function checkAtEnd(result: unknown, check: () => void): Promise<unknown> {
  try {
    return await result;
  } finally {
    check();
  }
}

/** Never settles. */
async function checkAfterIteration(check: () => void): Promise<void> {
  await setImmediate();
  check();
  await new Promise(() => undefined);
}

function isUnawaited(leases: readonly InternalLease[], joined: InternalLease): boolean {
  const scopes = listScopes();
  const upToHolder = scopes.slice(
    0,
    scopes.findIndex((scope) => scope.leases.some((lease) => joined.isNestedIn(lease))) + 1,
  );
  const calls = new Set([leases, ...upToHolder.map((scope) => scope.leases)]);
  // A call with a role, such as a job, does not go through `CallRunner.run`.
  if ([...calls].some((call) => untraceableCalls.has(call) || call[0]?.settings.role !== undefined)) return false;
  return (countWaitingCalls() ?? Infinity) < calls.size;
}

/** Returns `undefined` if the runtime gives no complete async stack trace. */
function countWaitingCalls(): number | undefined {
  // Bun imitates V8's API, but its traces can omit calls that are waiting.
  if ('bun' in process.versions) return undefined;
  const frames = captureFrames();
  const [own, ...outer] = frames
    .filter((frame) => frame.isAsync() && frame.getFunctionName() === 'run')
    .map((frame) => [frame.getFileName(), frame.getLineNumber(), frame.getColumnNumber()].join());
  if (own === undefined || frames.length === MAX_FRAMES) return undefined;
  return 1 + outer.filter((position) => position === own).length;
}

function captureFrames(): readonly NodeJS.CallSite[] {
  // oxlint-disable-next-line typescript/unbound-method -- only saved and restored
  const { prepareStackTrace, stackTraceLimit } = Error;
  // With `--frozen-intrinsics`, these properties are read-only.
  if (!Reflect.set(Error, 'prepareStackTrace', (_: Error, frames: unknown) => frames)) return [];
  Error.stackTraceLimit = MAX_FRAMES;
  const frames: unknown = new Error().stack;
  Object.assign(Error, { prepareStackTrace, stackTraceLimit });
  return Array.isArray(frames) ? (frames as NodeJS.CallSite[]) : [];
}
