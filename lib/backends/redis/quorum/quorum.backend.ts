import { setImmediate } from 'node:timers/promises';
import type { AcquireRequest, Busy, Hold, LockBackend } from '../../../core/contract/backend.js';
import { OPERATION_TIMEOUT_MS } from '../../../core/contract/deadline.js';
import { acquireOnQuorum } from './quorum.acquire.js';
import { Quorum } from './quorum.js';
import type { QuorumNode } from './quorum.node.js';
import { FairnessDelay } from './fairness-delay.js';

/**
 * Holds each lock on a majority of independent Redis servers; see {@link acquireOnQuorum} for the algorithm. There is
 * no queue, so waiters poll.
 */
export class QuorumBackend implements LockBackend {
  readonly name = 'redis-quorum';
  readonly waits = false;
  readonly maxTurns = 2 ** 16;
  #openQuorum: Quorum | undefined;
  #timeoutMs = OPERATION_TIMEOUT_MS;
  readonly #fairnessDelay = new FairnessDelay();

  constructor(
    private readonly connect: (timeoutMs: number) => readonly QuorumNode[],
    readonly ownsConnections: boolean,
  ) {}

  setOperationTimeout(timeoutMs: number): void {
    this.#timeoutMs = timeoutMs;
  }

  async acquire(request: AcquireRequest): Promise<Hold | Busy> {
    await this.#fairnessDelay.waitIfDue(request.key);
    return await acquireOnQuorum(this.#quorum, request, this.#fairnessDelay);
  }

  async abandon(key: string, owner: string): Promise<void> {
    await this.#runOnAllNodes('cancel the lock request', key, (node) => node.leave(key, owner));
  }

  async ping(namespace?: string): Promise<void> {
    await this.#runOnAllNodes('respond to a ping', undefined, (node) => node.ping(namespace));
  }

  async close(): Promise<void> {
    const nodes = this.#openQuorum?.nodes ?? [];
    this.#openQuorum = undefined;
    // Let the batchers send the releases that were submitted in this tick.
    await setImmediate();
    await Promise.all(nodes.map((node) => node.close()));
  }

  get #quorum(): Quorum {
    return (this.#openQuorum ??= new Quorum(this.connect(this.#timeoutMs), this.#timeoutMs));
  }

  async #runOnAllNodes(
    operation: string,
    key: string | undefined,
    run: (node: QuorumNode) => Promise<unknown>,
  ): Promise<void> {
    const quorum = this.#quorum;
    const requests = quorum.nodes.map((node) => run(node).then(() => true));
    await quorum.decide(operation, key, requests);
  }
}
