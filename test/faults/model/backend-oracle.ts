import { isBusy } from '../../../lib/core/contract/backend.js';
import type { Clock } from '../../../lib/core/util/clock.js';
import { OPERATION_TIMEOUT_MS } from '../../../lib/core/index.js';
import type { Call } from '../../unit/core/support/faulty-store.js';
import type { Witness } from './network.js';
import type { Verdicts } from './verdicts.js';
import { Worlds } from './worlds.js';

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
export class StoreWatch implements Witness {
  readonly #worlds = new Map<string, Worlds>();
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
    private readonly verdicts: Verdicts,
  ) {}

  worldsOf(key: string): Worlds {
    let worlds = this.#worlds.get(key);
    if (!worlds) this.#worlds.set(key, (worlds = new Worlds()));
    return worlds;
  }

  sent({ operation, owner = '' }: Call): void {
    if (operation === 'renew' && this.#endedOwners.has(owner))
      this.verdicts.break('R02: a hold was renewed after its release or loss');
    if (operation === 'release') this.#endedOwners.add(owner);
  }

  arrives(call: Call): void {
    this.#recordArrival(call);
    this.worldsOf(call.key).arrives(call, this.clock.mono());
  }

  mayArrive(call: Call): void {
    this.#recordArrival(call);
    this.worldsOf(call.key).mayArrive(call, this.clock.mono());
  }

  answered(call: Call, answer: unknown): void {
    const { operation, key, owner = '' } = call;
    this.#strayOwners.delete(owner);
    if (!this.worldsOf(key).answered(call, answer)) {
      this.verdicts.break(`${key}: no possible state explains the reply ${formatReply(answer)} to ${operation}`);
    }
    if (operation === 'acquire' && !isBusy(answer as object))
      this.#checkGrant(owner, (answer as { first: bigint }).first);
  }

  /** Records that the holder was notified that its hold is lost. */
  onLost(owner: string): void {
    this.#endedOwners.add(owner);
  }

  /** Records that the key was deleted. Every owner that has requested the key so far may have lost it. */
  deleted(key: string): void {
    this.worldsOf(key).deleted(this.clock.mono());
    for (const owner of this.ownersOf(key)) this.#evictedOwners.add(owner);
  }

  ownersOf(key: string): string[] {
    return [...this.#blocks.values()].filter((block) => block.key === key).map(({ owner }) => owner);
  }

  isRobbed(owner: string): boolean {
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
      this.verdicts.break('F23: a retried request received different tokens');
    block.first = first;
  }
}

function formatReply(answer: unknown): string {
  return typeof answer === 'object' && answer !== null ? (isBusy(answer) ? 'busy' : 'granted') : String(answer);
}
