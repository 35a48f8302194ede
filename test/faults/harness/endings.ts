import { setTimeout as sleep } from 'node:timers/promises';
import { withSchedulerDelay } from '../../support/timing/scheduler-delay.js';
import type { Violation } from './checker/rule.js';
import type { Store } from './stores/store-kind.js';
import type { Team } from './workload/team.js';

/** Time for hanging calls to time out, for clients to reconnect, and for the leases of dead processes to expire. */
const RECOVERY_TIMEOUT_MS = 6_000;
/** Time for holders to finish their work and for clients to close. */
const CLOSE_TIMEOUT_MS = 8_000;
const POLL_MS = 25;
/** Timers are this late even on an idle machine. */
const USUAL_DELAY_MS = 5;
/** Stalls extend a timeout by no more than this. */
export const MAX_EXTENSION_MS = 3_000;

/** The checks after the last fault of a run. They run in the harness process, whose timer delay does not depend on the library. */
export class Endings {
  /** Checks that only passed because a stall extended their timeout. */
  stallExcuses = 0;

  /**
   * Checks that every key is granted again.
   *
   * @param longLeaseMs extra time for a long lease to expire, because its release may have been lost
   */
  async untilCalm(team: Team, keys: readonly string[], longLeaseMs: number): Promise<Violation[]> {
    const before = new Map(keys.map((key) => [key, team.bank.readers(key)]));
    // The first read may belong to a grant from before the end of the fault.
    const pending = () => keys.filter((key) => team.bank.readers(key) < before.get(key)! + 2);
    const stuck = await this.#until(() => pending().length === 0, RECOVERY_TIMEOUT_MS + longLeaseMs);
    if (!stuck) return [];
    return pending().map((key) => ({
      rule: 'recovery',
      what: `${key} was not granted within ${stuck} ms of the last fault`,
    }));
  }

  /** Checks that the processes exit after `close()`. */
  async untilClosed(team: Team): Promise<Violation[]> {
    let closed = false;
    void team.close().then(() => (closed = true));
    const stuck = await this.#until(() => closed, CLOSE_TIMEOUT_MS);
    return stuck ? [{ rule: 'residue', what: `processes had not ended ${stuck} ms after close()` }] : [];
  }

  /** Checks that no lock remains after two leases. Ignores the keys of other faults: setting the clock back revives their leases. */
  async untilClean(store: Store, leaseMs: number, fault: string): Promise<Violation[]> {
    const counts = (name: string): boolean => (/^(F\d+)-/.exec(name)?.[1] ?? fault) === fault;
    let residue: readonly string[] = [];
    const isClean = async (): Promise<boolean> => (residue = (await store.residue()).filter(counts)).length === 0;
    const stuck = await this.#until(isClean, 2 * leaseMs + 250);
    return stuck ? [{ rule: 'residue', what: `left in the store after two leases: ${residue.join(', ')}` }] : [];
  }

  /** Polls until the condition holds. On a timeout, returns the elapsed time in ms. */
  async #until(condition: () => boolean | Promise<boolean>, timeoutMs: number): Promise<number | undefined> {
    const started = performance.now();
    let extensionMs = 0;
    let isExtended = false;
    for (;;) {
      const elapsedMs = performance.now() - started;
      const { result, delayMs } = await withSchedulerDelay(async () => {
        if (await condition()) return true;
        await sleep(POLL_MS);
        return false;
      });
      if (result) {
        if (isExtended) this.stallExcuses++;
        return undefined;
      }
      if (elapsedMs >= timeoutMs + extensionMs) return Math.round(elapsedMs);
      isExtended = elapsedMs >= timeoutMs;
      extensionMs = Math.min(MAX_EXTENSION_MS, extensionMs + Math.max(0, delayMs - USUAL_DELAY_MS));
    }
  }
}
