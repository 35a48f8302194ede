import type { KeyNames } from '../protocol/key-names.js';
import type { AcquireArgs, AcquireReply, LockOperations } from '../protocol/lock.operations.js';
import { GRANT_WITHHELD } from '../protocol/withheld-grants.js';
import type { RestartRecovery } from './restart-recovery.js';

/**
 * Sends the acquire requests of a backend or a quorum node, and rejects them during the pause that follows a restart or
 * a failover (see `restart-recovery.ts`). It checks before each request, and again when a grant arrives, because the
 * server may have been replaced in between. While the server stays the same, it adds no step to a request.
 */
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

  /**
   * Repeats a request that was withheld from an unidentified server (see `withheld-grants.ts`), unless there is a
   * pause. The second request is not guarded. A read-only replica never counts as identified, so a guarded request
   * would be withheld again, instead of getting the replica's error.
   */
  async #resend(names: KeyNames, args: AcquireArgs, waiterTtlMs: number): Promise<AcquireReply> {
    await this.#admit(names, args.owner);
    return await this.operations.acquire(names, args, waiterTtlMs);
  }

  /**
   * Identifies the server after a request that it, or an earlier server, may have granted. If there is a pause, it
   * releases any such grant and throws the error of the pause.
   */
  async #admit(names: KeyNames, owner: string): Promise<void> {
    await this.recovery.identify(names.key);
    const pause = this.recovery.findPause(names.key);
    if (!pause) return;

    await this.operations.leave(names, owner, 0);
    throw pause;
  }
}
