import type { KeyNames } from '../protocol/key-names.js';
import type { AcquireArgs, AcquireReply, GrantReply, LockOperations } from '../protocol/lock.operations.js';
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

  /** See {@link LockOperations.acquireWithCallbacks}. */
  acquireWithCallbacks(
    names: KeyNames,
    args: AcquireArgs,
    waiterTtlMs: number,
    onReply: (reply: AcquireReply) => void,
    onError: (error: unknown) => void,
  ): void {
    const { operations, recovery } = this;

    const checkReply = (reply: AcquireReply): void => {
      if (!reply.granted || recovery.allowsGrant) onReply(reply);
      else this.#admitGrant(names, reply).then(onReply).catch(onError);
    };

    const send = (): void => operations.acquireWithCallbacks(names, args, waiterTtlMs, checkReply, onError);

    if (recovery.allowsRequest) send();
    else recovery.admitRequest(names.key).then(send).catch(onError);
  }

  async #admitGrant(names: KeyNames, grant: GrantReply): Promise<GrantReply> {
    await this.recovery.identify(names.key);
    const pause = this.recovery.findPause(names.key);
    if (!pause) return grant;

    await this.operations.leave(names, grant.value.owner, 0);
    throw pause;
  }
}
