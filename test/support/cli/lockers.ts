import { loadBackend } from '../../../lib/backends/backend.loader.js';
import { type LockInspection, Locker, type LockerOptions } from '../../../lib/core/index.js';
import { pollUntil } from '../timing/poll-until.js';
import { SPEC_TIMEOUTS } from '../timing/spec-timeouts.js';

/** Lockers in the spec's own process, which play the application or observe the CLI. */
export class Lockers {
  readonly #opened: Locker[] = [];

  /** Do not call this in `it.concurrent`: Jest rejects a dynamic import once another of those tests has ended. */
  async open(url: string, options: LockerOptions = {}, backendOptions: object = {}): Promise<Locker> {
    const locker = new Locker(await loadBackend(url, backendOptions), { ...SPEC_TIMEOUTS, ...options });
    this.#opened.push(locker);
    return locker;
  }

  /** Waits until another process would see the key in this state. `observer` must not hold or wait for the key. */
  static async untilVisible(
    observer: Locker,
    key: string,
    isExpected = (lock: LockInspection) => lock.state === 'held',
  ): Promise<LockInspection> {
    let lock: LockInspection | undefined;
    await pollUntil(`the heartbeats report ${key}`, async () => isExpected((lock = await observer.inspect(key))));
    return lock!;
  }

  async stop(): Promise<void> {
    await Promise.all(this.#opened.splice(0).map((locker) => locker.close({ drain: 0 })));
  }
}
