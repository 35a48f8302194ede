import type { Hold, ReleaseRequest } from '../../core/contract/backend.js';
import { deadlineOf } from '../../core/contract/deadline.js';
import type { LockValue } from './protocol/lock-value.js';
import type { LockOperations } from './protocol/lock.operations.js';
import type { KeyNames } from './protocol/key-names.js';

interface Granted {
  readonly value: LockValue;
  readonly deadline: number;
  readonly permits?: number | undefined;
}

/** A key that this process holds: whoever knows the lock's value may renew it and give it back. */
export class RedisHold implements Hold {
  readonly first: bigint;
  readonly count: number;
  readonly deadline: number;
  readonly permits: number | undefined;
  readonly admits?: () => Promise<boolean>;
  readonly #value: string;

  constructor(
    private readonly names: KeyNames,
    private readonly operations: LockOperations,
    { value, deadline, permits }: Granted,
  ) {
    const { first, count, text } = value;
    this.first = first;
    this.count = count;
    this.deadline = deadline;
    this.permits = permits;
    if (text.endsWith('~')) this.admits = () => operations.admits(names, text);
    this.#value = text;
  }

  async renew(leaseMs: number): Promise<number | false> {
    const sent = await this.operations.renew(this.names, this.#value, leaseMs);
    return sent !== false && deadlineOf(sent, leaseMs);
  }

  release(how: ReleaseRequest): Promise<boolean> {
    return this.operations.release(this.names, this.#value, how);
  }
}
