import { isBusy } from '../../../lib/core/contract/backend.js';
import { OPERATION_TIMEOUT_MS } from '../../../lib/core/contract/deadline.js';
import type { Clock } from '../../../lib/core/time/clock.js';
import type { Call } from '../../support/core/faulty-backend.js';
import type { CallObserver } from './network.js';
import { PossibleStates } from './possible-states.js';
import type { RunReport } from './run-report.js';

interface TokenBlock {
  readonly owner: string;
  readonly key: string;
  readonly arrival: number;
  first: bigint | undefined;
}

/**
 * Observes the calls of all processes. Checks that each reply of the backend is possible, and that no process renews a
 * hold that has ended.
 */
export class BackendOracle implements CallObserver {
  readonly #statesByKey = new Map<string, PossibleStates>();
  readonly #blocks = new Map<string, TokenBlock>();
  /** Owners whose hold was released or lost. */
  readonly #endedOwners = new Set<string>();
  /** Owners whose key was deleted by a `deleteKey` command. */
  readonly #evictedOwners = new Set<string>();
  /**
   * Owners whose acquire request arrived after its timeout or after the hold had ended, and got no reply. No process
   * can release such a hold.
   */
  readonly #strayOwners = new Set<string>();
  #arrivals = 0;

  constructor(
    private readonly clock: Clock,
    private readonly report: RunReport,
  ) {}

  getStates(key: string): PossibleStates {
    let states = this.#statesByKey.get(key);
    if (!states) this.#statesByKey.set(key, (states = new PossibleStates()));
    return states;
  }

  onSent({ operation, owner = '' }: Call): void {
    if (operation === 'renew' && this.#endedOwners.has(owner))
      this.report.addViolation('a hold was renewed after its release or loss');
    if (operation === 'release') this.#endedOwners.add(owner);
  }

  onApplied(call: Call): void {
    this.#recordArrival(call);
    this.getStates(call.key).onApplied(call, this.clock.mono());
  }

  onUnknownOutcome(call: Call): void {
    this.#recordArrival(call);
    this.getStates(call.key).onUnknownOutcome(call, this.clock.mono());
  }

  onReply(call: Call, reply: unknown): void {
    const { operation, key, owner = '' } = call;
    this.#strayOwners.delete(owner);
    if (!this.getStates(key).onReply(call, reply)) {
      this.report.addViolation(`${key}: no possible state explains the reply ${formatReply(reply)} to ${operation}`);
    }
    if (operation === 'acquire' && !isBusy(reply as object))
      this.#checkGrant(owner, (reply as { first: bigint }).first);
  }

  /** Records that the holder was notified that its hold is lost. */
  onLost(owner: string): void {
    this.#endedOwners.add(owner);
  }

  /** Records that the key was deleted. Every owner that has requested the key so far may have lost it. */
  onDeleted(key: string): void {
    this.getStates(key).onDeleted(this.clock.mono());
    for (const owner of this.getOwners(key)) this.#evictedOwners.add(owner);
  }

  getOwners(key: string): string[] {
    return [...this.#blocks.values()].filter((block) => block.key === key).map(({ owner }) => owner);
  }

  isEvicted(owner: string): boolean {
    return this.#evictedOwners.has(owner);
  }

  isStray(owner: string): boolean {
    return this.#strayOwners.has(owner);
  }

  #recordArrival({ operation, key, owner = '', at }: Call): void {
    if (operation !== 'acquire') return;
    if (!this.#blocks.has(owner)) this.#blocks.set(owner, { owner, key, arrival: this.#arrivals++, first: undefined });
    if (this.clock.mono() - at >= OPERATION_TIMEOUT_MS || this.#endedOwners.has(owner)) this.#strayOwners.add(owner);
  }

  /** Checks that all grants to the same owner have the same block of tokens. */
  #checkGrant(owner: string, first: bigint): void {
    const block = this.#blocks.get(owner);
    if (!block) throw new Error('The backend granted a lock that was never requested.');
    if (block.first !== undefined && block.first !== first)
      this.report.addViolation('F23: a retried request received different tokens');
    block.first = first;
  }
}

function formatReply(reply: unknown): string {
  return typeof reply === 'object' && reply !== null ? (isBusy(reply) ? 'busy' : 'granted') : String(reply);
}
