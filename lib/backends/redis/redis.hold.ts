import type { Hold, ReleaseRequest } from '../../core/contract/backend.js';
import { deadlineOf } from '../../core/contract/deadline.js';
import type { LockValue } from './protocol/lock-value.js';
import type { LockOperations } from './protocol/lock.operations.js';
import type { KeyNames } from './protocol/key-names.js';

interface Grant {
  readonly value: LockValue;
  readonly deadline: number;
  readonly permits?: number | undefined;
}

/** A lock granted by Redis. Renewals and the release send the granted lock value as proof of ownership. */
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
    { value, deadline, permits }: Grant,
  ) {
    const { first, count, text } = value;
    this.first = first;
    this.count = count;
    this.deadline = deadline;
    this.permits = permits;
    // Other callers in this process can only join a shared lock that has no permit limit. Its value ends with `~`.
    if (text.endsWith('~')) this.admits = () => operations.admits(names, text);
    this.#value = text;
  }

  async renew(leaseMs: number): Promise<number | false> {
    const sentAt = await this.operations.renew(this.names, this.#value, leaseMs);
    return sentAt !== false && deadlineOf(sentAt, leaseMs);
  }

  release(request: ReleaseRequest): Promise<boolean> {
    return this.operations.release(this.names, this.#value, request);
  }
}
