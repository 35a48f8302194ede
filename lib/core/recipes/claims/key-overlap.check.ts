import type { StoredHold } from '../../contract/backend.js';
import { quote } from '../../util/record-text.js';
import { warn } from '../../warnings/warn.js';

const MAX_REMEMBERED_KEYS = 1_000;

/**
 * Warns once if a key is used for both a claim and a lease, which do not exclude each other. A lease must not cost an
 * extra request, so it is only compared with the keys that this Locker has recently used for claims.
 */
export class KeyOverlapCheck {
  readonly #claimKeys = new Set<string>();
  #hasWarned = false;

  constructor(private readonly inspect: (fullKey: string) => Promise<readonly StoredHold[]>) {}

  rememberClaimKey(fullKey: string): void {
    const keys = this.#claimKeys;
    keys.delete(fullKey);
    keys.add(fullKey);
    const [oldest = ''] = keys;
    if (keys.size > MAX_REMEMBERED_KEYS) keys.delete(oldest);
  }

  checkLeases(leases: readonly { readonly storeKey: string }[]): void {
    if (this.#claimKeys.size === 0) return;
    for (const { storeKey } of leases) if (this.#claimKeys.has(storeKey)) this.#warn(storeKey);
  }

  /** Looks for a lease in any process. Never rejects: the claim's own requests report a backend that fails. */
  async checkBackend(fullKey: string): Promise<void> {
    const holds = await this.inspect(fullKey).catch(() => []);
    if (holds.length > 0) this.#warn(fullKey);
  }

  #warn(fullKey: string): void {
    if (this.#hasWarned) return;
    this.#hasWarned = true;
    warn(
      'key-claim-and-lock',
      `The key ${quote(fullKey)} is used for both a claim and a lock, but they do not exclude each other. ` +
        'Use claims in all code that must be excluded, or give the lock a different key.',
    );
  }
}
