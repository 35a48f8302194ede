import { LockBusyError, LockTimeoutError } from '../../core/contract/errors.js';
import { toStoreKey } from '../../core/contract/key.js';
import type { Lease } from '../../core/lease/lease.js';
import type { LeaseSet } from '../../core/lease/lease-set.js';
import { Locker } from '../../core/locker.js';
import type { CallOptions, Settings, Taken } from '../../core/contract/options.js';
import { handleBusy } from '../../core/call-outcome.js';
import type { FakeBackend, FakeKeys } from './fake-backend.js';

type Keys = string | readonly string[];

/** The real Locker, except that nobody waits for a key that the test made busy, and that leases are lost on demand. */
export class FakeLocker extends Locker {
  constructor(
    name: string,
    private readonly fake: FakeBackend,
    private readonly keys: FakeKeys & {
      readonly losing: ReadonlySet<string>;
      readonly outlasting: ReadonlySet<string>;
    },
  ) {
    super(fake, { name });
  }

  override run(keys: Keys, settings: Settings, work: (held: Lease | LeaseSet) => unknown): Promise<unknown> {
    const outlasted = (error: Taken): Promise<unknown> => handleBusy(this.#asToldTo(settings, error), settings);
    return super.run(keys, { ...this.#impatient(keys, settings), onBusy: outlasted }, (held) => {
      this.#lose(held);
      return work(held);
    });
  }

  override acquire(key: string, options?: CallOptions): Promise<Lease>;
  override acquire(keys: readonly string[], options?: CallOptions): Promise<LeaseSet>;
  override async acquire(keys: Keys, options?: CallOptions): Promise<Lease | LeaseSet> {
    const settings = this.prepare(options);
    const { waitMs } = this.#impatient(keys, settings);
    try {
      const held = await super.acquire(keys as string, { ...options, wait: waitMs });
      this.#lose(held);
      return held;
    } catch (error) {
      throw error instanceof LockBusyError ? this.#asToldTo(settings, error) : error;
    }
  }

  override tryAcquire(key: string, options?: Omit<CallOptions, 'wait'>): Promise<Lease | undefined>;
  override tryAcquire(keys: readonly string[], options?: Omit<CallOptions, 'wait'>): Promise<LeaseSet | undefined>;
  override async tryAcquire(keys: Keys, options?: Omit<CallOptions, 'wait'>): Promise<Lease | LeaseSet | undefined> {
    const held = await super.tryAcquire(keys as string, options);
    if (held) this.#lose(held);
    return held;
  }

  /** Who would have waited in vain is told of that, where the test wants it. */
  #asToldTo({ waitMs }: Settings, error: Taken): Taken {
    const { key } = error;
    if (waitMs === 0 || key === undefined || !this.keys.outlasting.has(key)) return error;
    return new LockTimeoutError(waitMs, { key, backend: this.backend.name });
  }

  #impatient(keys: Keys, settings: Settings): Settings {
    const busy = [keys].flat().some((key) => this.keys.busy.has(toStoreKey(settings.namespace, key)));
    return busy ? { ...settings, waitMs: 0 } : settings;
  }

  #lose(held: Lease | LeaseSet): void {
    for (const { storeKey } of 'leases' in held ? held.leases : [held]) {
      if (this.keys.losing.has(storeKey)) this.fake.lose(storeKey);
    }
  }
}
