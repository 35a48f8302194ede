import { setImmediate } from 'node:timers/promises';
import type { AcquireRequest, Busy, Hold, LockBackend } from '../../../core/contract/backend.js';
import { acquireOnQuorum } from './quorum.acquire.js';
import { Quorum } from './quorum.js';
import type { QuorumNode } from './quorum.node.js';
import { FairnessDelay } from './fairness-delay.js';

/** Locks that a majority of independent servers grants. Without a common queue: waiting processes look again. */
export class QuorumBackend implements LockBackend {
  readonly name = 'redis-quorum';
  readonly waits = false;
  readonly maxTurns = 2 ** 16;
  #opened: Quorum | undefined;
  readonly #standBack = new FairnessDelay();

  constructor(
    private readonly connect: () => readonly QuorumNode[],
    readonly ownsConnections: boolean,
  ) {}

  async acquire(request: AcquireRequest): Promise<Hold | Busy> {
    await this.#standBack.waitIfDue(request.key);
    return await acquireOnQuorum(this.#quorum, request, this.#standBack);
  }

  async abandon(key: string, owner: string): Promise<void> {
    await this.#allDo('take the lock back', key, (node) => node.leave(key, owner));
  }

  async ping(): Promise<void> {
    await this.#allDo('answer', undefined, (node) => node.ping());
  }

  async close(): Promise<void> {
    const nodes = this.#opened?.nodes ?? [];
    this.#opened = undefined;
    // What was given back in this tick travels at its end.
    await setImmediate();
    await Promise.all(nodes.map((node) => node.close()));
  }

  get #quorum(): Quorum {
    return (this.#opened ??= new Quorum(this.connect()));
  }

  async #allDo(
    operation: string,
    key: string | undefined,
    work: (node: QuorumNode) => Promise<unknown>,
  ): Promise<void> {
    const quorum = this.#quorum;
    const asked = quorum.nodes.map((node) => work(node).then(() => true));
    await quorum.decide(operation, key, asked);
  }
}
