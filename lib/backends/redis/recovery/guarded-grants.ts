import type { KeyNames } from '../protocol/key-names.js';
import type { AcquireArgs, AcquireReply, LockOperations } from '../protocol/lock.operations.js';
import { GRANT_WITHHELD } from '../protocol/withheld-grants.js';
import type { RestartRecovery } from './restart-recovery.js';

/** Requests locks, except during the pause after a restart. While the server stays the same, it adds no step to a request. */
export class GuardedGrants {
  constructor(
    readonly operations: LockOperations,
    readonly recovery: RestartRecovery,
  ) {}

  /** Makes a single attempt, without queueing. */
  acquire(names: KeyNames, args: AcquireArgs): Promise<AcquireReply> {
    return new Promise((resolve, reject) => this.acquireWithCallbacks(names, args, 0, resolve, reject));
  }

  /** See {@link LockOperations.acquireGuarded}. */
  acquireWithCallbacks(
    names: KeyNames,
    args: AcquireArgs,
    waiterTtlMs: number,
    onReply: (reply: AcquireReply) => void,
    onError: (error: unknown) => void,
  ): void {
    const { operations, recovery } = this;

    const checkReply = (reply: AcquireReply): void => {
      if (!reply.granted || recovery.allowsGrant) {
        onReply(reply);
        return;
      }

      this.#admit(names, args.owner)
        .then(() => onReply(reply))
        .catch(onError);
    };

    const checkError = (error: unknown): void => {
      if (error === GRANT_WITHHELD) this.#resend(names, args, waiterTtlMs).then(checkReply).catch(onError);
      else onError(error);
    };

    const send = (): void => operations.acquireGuarded(names, args, waiterTtlMs, checkReply, checkError);

    if (recovery.allowsRequest) send();
    else recovery.admitRequest(names.key).then(send).catch(onError);
  }

  /** The second request is not guarded. A read-only replica never counts as known, and must get to refuse it. */
  async #resend(names: KeyNames, args: AcquireArgs, waiterTtlMs: number): Promise<AcquireReply> {
    await this.#admit(names, args.owner);
    return await this.operations.acquire(names, args, waiterTtlMs);
  }

  /** For a request that may have been granted, also by an earlier server. During a pause, it gives that grant up. */
  async #admit(names: KeyNames, owner: string): Promise<void> {
    await this.recovery.identify(names.key);
    const pause = this.recovery.findPause(names.key);
    if (!pause) return;

    await this.operations.leave(names, owner, 0);
    throw pause;
  }
}
