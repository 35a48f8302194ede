/*
 * An event handler waits for the keys that the publisher of its event holds (see `runAsSeparateCaller`).
 *
 * The publisher may in turn be waiting for the handler: for a reply event, or for another key that the handler holds.
 * The handler therefore joins the publisher's lease, with a warning, if its wait ends first or the two are deadlocked.
 *
 * The two count as deadlocked once a call of the publisher has spent half of its own `wait` on a key that the handler
 * holds. An application avoids that delay by taking the two keys in the same order in both places. With `wait: 0`, the
 * handler joins immediately, even if it has `onBusy`.
 *
 * A handler never joins a lease once its publisher has returned an Observable, because it would then run between the
 * method's checks and the Observable's writes. It gets a second `wait` instead.
 *
 * Until a handler has its own lock, `currentLease()` returns the publisher's lease, as long as that is not released.
 */

import { LockAbortedError, LockBusyError, LockTimeoutError } from '../contract/errors.js';
import { toStoreKey } from '../contract/key.js';
import type { Settings } from '../contract/options.js';
import type { HeldScope, WaitingCall } from '../lease/caller.js';
import { findInheritedLease, findJoinableLease } from '../lease/joinable-lease.js';
import { type LeaseScope, listLeases, listScopes } from '../lease/lease-scope.js';
import type { InternalLease } from '../lease/internal-lease.js';
import { describeCaller } from '../operations/describe-lock.js';
import type { KeyQueueRegistry } from '../queue/key-queue-registry.js';
import { forwardAbort } from '../util/forward-abort.js';
import { quote } from '../util/record-text.js';
import { sleep } from '../time/retry.js';
import { warnOnce } from '../warnings/warn.js';
import type { Call } from './call.js';

const DEADLOCK_CHECK_MS = 100;

export class PublisherWait {
  constructor(
    private readonly locker: object,
    private readonly queues: KeyQueueRegistry,
  ) {}

  /** Calls `acquire`, which acquires `keys` for the call, and calls it again if the handler must join. */
  async run<T>(call: Call, keys: readonly string[], callback: object, acquire: () => Promise<T>): Promise<T> {
    const { settings } = call;
    const publisher = settings.reentrant === undefined ? this.#findPublisher(keys, settings) : undefined;
    if (!publisher) return await acquire();
    // Aborts on a deadlock, with the caller's signal, and when the wait has ended.
    const wait = new AbortController();
    const stopForwarding = forwardAbort(settings.signal, wait);
    call.settings = { ...settings, signal: wait.signal };
    call.awaitedLease = publisher;
    void watchForDeadlock(call.held, publisher, wait);

    try {
      if (keys.length > 1) {
        // The handler takes none of its other keys during this wait, because the publisher may still need them.
        const queue = this.queues.getOrCreate(publisher.storeKey, settings);
        await (await queue.enqueue(publisher.key, call)).releaseUnused();
      }

      return await acquire();
    } catch (error) {
      const isDeadlock = error instanceof LockAbortedError && !settings.signal?.aborted;
      const isBusy =
        (error instanceof LockBusyError || error instanceof LockTimeoutError) && error.key === publisher.storeKey;
      if (!isDeadlock && !(isBusy && publisher.isJoinable)) throw error;
    } finally {
      stopForwarding();
      wait.abort('The wait has ended.');
      call.settings = settings;
    }

    const canJoin = findInheritedLease(this.locker, publisher.storeKey) !== undefined;
    if (canJoin) warnAboutJoin(settings, publisher, callback);
    call.settings = { ...settings, reentrant: true };
    call.restartWait();
    return await acquire();
  }

  /** Finds the inherited lease on one of `keys` that the publisher acquired first, and so releases last. */
  #findPublisher(keys: readonly string[], { namespace }: Settings): InternalLease | undefined {
    const storeKeys = new Set(
      keys.map((key) => toStoreKey(namespace, key)).filter((key) => !findJoinableLease(this.locker, key)),
    );
    const outermostFirst = listScopes().reverse();
    return outermostFirst
      .flatMap(({ locker, leases }) => (locker === this.locker ? leases : []))
      .find((lease) => lease.isJoinable && storeKeys.has(lease.storeKey));
  }
}

/** Warns once per method. A call without one is identified by its callback, and by its key up to the first ID. */
function warnAboutJoin(settings: Settings, { key, storeKey }: InternalLease, callback: object): void {
  warnOnce(
    'reentrancy-handler-joined',
    `The lease on ${quote(storeKey)} was joined by ${describeCaller(settings)} in an event handler, because the event's publisher held it until the end of \`wait\`, or was waiting for another lock of the handler. Both may run at the same time. If the publisher waits for the handler, set \`reentrant: true\`. Otherwise set \`reentrant: false\` and a longer \`wait\`.`,
    settings.method ?? [settings.label, key.split(/[:\d]/, 1), Function.prototype.toString.call(callback)].join('\n'),
  );
}

async function watchForDeadlock(
  held: LeaseScope | undefined,
  publisher: InternalLease,
  wait: AbortController,
): Promise<void> {
  const { signal } = wait;

  while (held && !signal.aborted) {
    await sleep(DEADLOCK_CHECK_MS, { clock: publisher.context.clock, signal });

    if (publisher.isJoinable && isBlocking(held, publisher)) {
      wait.abort('The handler and its publisher are deadlocked.');
    }
  }
}

/**
 * Whether a call under the publisher's lease has spent half of its wait on one of the leases in `held`. A shorter wait
 * proves nothing, because the publisher may not be awaiting that call.
 */
function isBlocking(held: LeaseScope, publisher: InternalLease): boolean {
  const leases = listLeases(held).filter(({ isLive }) => isLive);
  // The leases may belong to several Lockers.
  return [...new Set(leases.map(({ context }) => context))].some((context) => {
    const now = context.clock.mono();
    const keys = new Set(leases.filter((lease) => lease.context === context).map(({ storeKey }) => storeKey));
    const isBlocked = ({ call, since }: WaitingCall): boolean =>
      now - since >= (call.deadline - since) / 2 && includesCall(call.held, publisher.call);
    return context.findWaiters(keys).some(isBlocked);
  });
}

function includesCall(held: HeldScope | undefined, call: object): boolean {
  return held !== undefined && (held.leases[0]?.call === call || includesCall(held.outer, call));
}
