import type { Busy } from '../../../core/contract/backend.js';
import { TIMEOUT_SHARES } from '../../../core/contract/timeout-shares.js';
import { systemClock } from '../../../core/time/clock.js';
import type { AcquireReply } from '../protocol/lock.operations.js';
import { hasAnswer, hasFailure, collectVotes, type Vote } from './votes.js';
import { createNoQuorumError } from './quorum.errors.js';
import type { QuorumNode } from './quorum.node.js';

/**
 * After a split vote, each contender retries after a random delay of up to this many times the duration of its attempt.
 */
const BACKOFF_FACTOR = 10;
const MIN_BACKOFF_RANGE_MS = 20;

/** Turns the replies of independent servers into a majority decision. */
export class Quorum {
  readonly majority: number;
  /** The longest wait for the votes, in ms. */
  readonly maxRoundMs: number;
  #connected: Promise<void> | undefined;

  constructor(
    readonly nodes: readonly QuorumNode[],
    private readonly operationTimeoutMs: number,
  ) {
    this.maxRoundMs = TIMEOUT_SHARES.quorumVotes * operationTimeoutMs;
    this.majority = Math.floor(nodes.length / 2) + 1;
  }

  /**
   * Resolves when a majority of the servers has finished its first connection attempt, or after a timeout. Waiting for
   * this keeps the connection time out of the first lease.
   */
  connected(): Promise<void> {
    return (this.#connected ??= this.#connect());
  }

  async #connect(): Promise<void> {
    const requests = this.nodes.map((node) => node.connected());
    const decide = (votes: readonly Vote<void>[]): true | undefined =>
      votes.filter((vote) => vote !== undefined).length >= this.majority ? true : undefined;
    await collectVotes(requests, {
      decide,
      deadline: systemClock.mono() + TIMEOUT_SHARES.quorumConnect * this.operationTimeoutMs,
      timeoutError: this.#createTimeoutError,
    });
  }

  /**
   * Returns `true` if a majority replies `true`, and `false` if a majority replies `false`.
   *
   * @throws LockBackendError if neither reply can reach a majority
   */
  async decide(
    operation: string,
    key: string | undefined,
    requests: readonly Promise<boolean>[],
    deadline = systemClock.mono() + this.maxRoundMs,
  ): Promise<boolean> {
    const decide = (votes: readonly Vote<boolean>[]): boolean | undefined => {
      const yes = votes.filter((vote) => hasAnswer(vote) && vote.answer).length;
      const no = votes.filter((vote) => hasAnswer(vote) && !vote.answer).length;
      if (yes >= this.majority) return true;
      if (no >= this.majority) return false;
      const pending = votes.filter((vote) => vote === undefined).length;
      if (Math.max(yes, no) + pending >= this.majority) return undefined;
      throw this.#createNoQuorumError(operation, key, votes);
    };

    return (await collectVotes(requests, { decide, deadline, timeoutError: this.#createTimeoutError })).verdict;
  }

  /** Whether read-only servers, together with any that fail, leave too few servers to grant a lock. */
  async lacksWritableMajority(): Promise<boolean> {
    const decide = (votes: readonly Vote<boolean>[]): boolean | undefined => {
      const answers = votes.filter(hasAnswer).map(({ answer }) => answer);
      const writable = answers.filter((isReadOnly) => !isReadOnly).length;
      if (writable >= this.majority) return false;
      const pending = votes.filter((vote) => vote === undefined).length;
      if (writable + pending >= this.majority) return undefined;
      return answers.includes(true);
    };

    const requests = this.nodes.map((node) => node.isReadOnly());
    const deadline = systemClock.mono() + this.maxRoundMs;
    return (await collectVotes(requests, { decide, deadline, timeoutError: this.#createTimeoutError })).verdict;
  }

  /**
   * Returns the grants if a majority grants the key. Returns `Busy` if a majority refuses it or the vote is split.
   *
   * @throws LockBackendError if too few servers reply
   */
  async collectGrants(
    key: string,
    requests: readonly Promise<AcquireReply>[],
    deadline: number,
  ): Promise<readonly (AcquireReply & { granted: true })[] | Busy> {
    const startedAt = systemClock.mono();

    const decide = (votes: readonly Vote<AcquireReply>[]): 'granted' | 'busy' | 'split' | undefined => {
      const granted = votes.filter((vote) => hasAnswer(vote) && vote.answer.granted).length;
      const busy = votes.filter((vote) => hasAnswer(vote) && !vote.answer.granted).length;
      if (granted >= this.majority) return 'granted';
      if (busy >= this.majority) return 'busy';

      if (votes.filter(hasFailure).length > votes.length - this.majority) {
        throw this.#createNoQuorumError('grant the lock', key, votes);
      }

      return granted + busy < this.majority || votes.includes(undefined) ? undefined : 'split';
    };

    const rules = { decide, deadline, timeoutError: this.#createTimeoutError, graceAfter: this.majority };
    const { verdict, votes } = await collectVotes(requests, rules);
    if (verdict === 'granted') return votes.filter(hasAnswer).flatMap(({ answer }) => (answer.granted ? [answer] : []));
    if (verdict === 'busy') return { busy: true, remainingMs: this.#getMsUntilMajorityIsFree(votes) };
    return createSplitVoteBackoff(systemClock.mono() - startedAt);
  }

  #getMsUntilMajorityIsFree(votes: readonly Vote<AcquireReply>[]): number | undefined {
    const times = votes.map((vote) => {
      if (hasFailure(vote)) return Infinity;
      if (vote === undefined || vote.answer.granted) return 0;
      return vote.answer.remainingMs < 0 ? Infinity : vote.answer.remainingMs;
    });
    const time = times.sort((a, b) => a - b)[this.majority - 1];
    return time === Infinity ? undefined : time;
  }

  readonly #createTimeoutError = (index: number): unknown => this.nodes[index]?.createTimeoutFailure();

  #createNoQuorumError(operation: string, key: string | undefined, votes: readonly Vote<unknown>[]): Error {
    const failures = votes.filter(hasFailure).map(({ failure }) => failure);
    return createNoQuorumError(operation, key, failures, { total: votes.length, needed: this.majority });
  }
}

/**
 * The result when no contender has a majority. All of them release their grants, and a random delay spreads out their
 * retries.
 */
export function createSplitVoteBackoff(elapsedMs: number): Busy {
  return { busy: true, remainingMs: Math.random() * Math.max(MIN_BACKOFF_RANGE_MS, BACKOFF_FACTOR * elapsedMs) };
}
