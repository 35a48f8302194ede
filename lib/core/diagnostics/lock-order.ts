import type { LockMode } from '../contract/backend.js';
import type { HeldLocks } from '../contract/options.js';
import { CallSite } from './call-site.js';
import { createLockOrderError } from '../contract/usage-errors.js';

/** So many keys of earlier calls are kept in mind. The oldest calls are forgotten first. */
const MOST_KEYS = 4_000;

/** Full keys of those that are still held. */
export function getHeldKeys(held: HeldLocks | undefined): string[] {
  const keys = new Set<string>();
  for (let scope = held; scope; scope = scope.outer) if (scope.lease.isLive) keys.add(scope.lease.storeKey);
  return [...keys];
}

/** One lock of a call. */
interface Step {
  readonly id: string;
  readonly key: string;
  /** 0: the call held it already. From 1 on: it waited for it, in this order. */
  readonly at: number;
  readonly mode: LockMode;
  /** Knows who has waited for it. */
  readonly order: LockOrderChecker;
}

/** A call that waited for a lock while it had another one. */
interface Call {
  readonly steps: ReadonlyMap<string, Step>;
  readonly held: readonly Step[];
  readonly awaited: readonly Step[];
  readonly label: string;
  readonly site: CallSite;
}

/**
 * Finds dead-locks before they happen. Who holds `a` and waits for `b` can wait for ever for somebody who holds `b` and waits for `a`.
 * The two need not meet for that: the second one is refused. This costs time and memory, so it is for development.
 */
export class LockOrderChecker {
  /** The oldest first. */
  readonly #calls = new Map<string, Call>();
  /** Calls by the keys that they waited for. */
  readonly #waiters = new Map<string, Set<Call>>();
  #size = 0;

  constructor(
    /** Tells the keys of several stores apart. */
    readonly id: string,
    private readonly backend: string,
  ) {}

  /**
   * The running work is about to wait for `keys`, one after another.
   *
   * @throws LockUsageError when an earlier call took two of these locks the other way round
   */
  check(
    keys: readonly string[],
    around: HeldLocks<LockOrderChecker> | undefined,
    { mode, label }: { readonly mode: LockMode; readonly label: string },
  ): void {
    const steps = this.#stepsOf(keys, around, mode);
    const [held, awaited] = [[...steps.values()].filter(isHeld), [...steps.values()].filter((step) => !isHeld(step))];
    if (steps.size === 1 || awaited.length === 0) return;
    // No key has a control character.
    const name = [...held.map(({ id }) => id), '', ...awaited.map(({ id }) => id)].join('\n');
    if (this.#calls.has(name)) return;
    const call = { steps, held, awaited, label, site: new CallSite() };
    for (const first of steps.values()) {
      for (const earlier of first.order.#waiters.get(first.key) ?? []) {
        // Lists are taken in one order by everybody. So one of the two calls held a lock before it asked for the other one.
        const seconds = isHeld(first) ? awaited : earlier.held;
        const second = seconds.find(({ id }) => areOpposite(call, earlier, first.id, id));
        if (!second) continue;
        const where = { key: second.key, backend: this.backend, held: [first.key] };
        throw createLockOrderError(placeOf(call), placeOf(earlier), where);
      }
    }
    this.#remember(name, call);
  }

  #stepsOf(
    keys: readonly string[],
    around: HeldLocks<LockOrderChecker> | undefined,
    mode: LockMode,
  ): Map<string, Step> {
    const steps = new Map<string, Step>();
    const add = (step: Omit<Step, 'id'>): void => {
      const id = `${step.order.id} ${step.key}`;
      // Who has it joins it, and does not wait for others.
      if (!steps.has(id)) steps.set(id, { ...step, id });
    };
    for (let scope = around; scope; scope = scope.outer) {
      const { storeKey: key, isLive, context, mode: as } = scope.lease;
      if (isLive && context.order) add({ key, at: 0, mode: as, order: context.order });
    }
    for (const [i, key] of keys.entries()) add({ key, at: i + 1, mode, order: this });
    return steps;
  }

  #remember(name: string, call: Call): void {
    this.#calls.set(name, call);
    this.#size += call.steps.size;
    for (const { key } of call.awaited) {
      const waiters = this.#waiters.get(key) ?? new Set();
      this.#waiters.set(key, waiters.add(call));
    }
    for (const [oldest, known] of this.#calls) {
      if (this.#size <= MOST_KEYS) return;
      this.#forget(oldest, known);
    }
  }

  #forget(name: string, call: Call): void {
    this.#calls.delete(name);
    this.#size -= call.steps.size;
    for (const { key } of call.awaited) {
      const waiters = this.#waiters.get(key);
      waiters?.delete(call);
      if (waiters?.size === 0) this.#waiters.delete(key);
    }
  }
}

function isHeld({ at }: Step): boolean {
  return at === 0;
}

/** Whether `call` takes `first` before `second`, `earlier` the other way round, and nothing keeps the two calls apart. */
function areOpposite(call: Call, earlier: Call, first: string, second: string): boolean {
  const [mine, theirs] = [call.steps.get(second), earlier.steps.get(first)];
  if (!mine || !theirs || !isHeldBefore(mine, call, first) || !isHeldBefore(theirs, earlier, second)) return false;
  // Of two calls that hold a third lock meanwhile, one waits outside: unless they share it.
  return ![...call.steps.values()].some(({ id, mode }) => {
    const isShared = mode === 'shared' && earlier.steps.get(id)?.mode === 'shared';
    return !isShared && isHeldBefore(mine, call, id) && isHeldBefore(theirs, earlier, id);
  });
}

/** Whether the call had the lock `id` when it waited for that of `step`. */
function isHeldBefore(step: Step, { steps }: Call, id: string): boolean {
  const other = steps.get(id);
  return other !== undefined && other.at < step.at;
}

function placeOf({ label, site }: Call): string {
  return [label, String(site)].filter((part) => part !== '').join(' at ') || 'unknown';
}
