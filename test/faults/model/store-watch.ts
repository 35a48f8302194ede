import { isBusy } from '../../../lib/core/contract/backend.js';
import type { Clock } from '../../../lib/core/util/clock.js';
import { OPERATION_TIMEOUT_MS } from '../../../lib/core/index.js';
import type { Call } from '../../unit/core/support/faulty-store.js';
import type { Witness } from './network.js';
import type { Verdicts } from './verdicts.js';
import { Worlds } from './worlds.js';

interface Block {
  readonly owner: string;
  readonly key: string;
  readonly arrival: number;
  first: bigint | undefined;
}

/** Sees all calls of all processes, and judges the store's answers and what is sent when it must not be. */
export class StoreWatch implements Witness {
  readonly #worlds = new Map<string, Worlds>();
  readonly #blocks = new Map<string, Block>();
  /** Owners whose hold is over: released, or lost. */
  readonly #over = new Set<string>();
  /** Owners whose key somebody deleted behind their back. */
  readonly #robbed = new Set<string>();
  /** Owners that nobody can take back any more: the request arrived after all bounds, and nobody heard of it. */
  readonly #stray = new Set<string>();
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
    if (operation === 'renew' && this.#over.has(owner)) this.verdicts.break('R02: renewed after its release or loss');
    if (operation === 'release') this.#over.add(owner);
  }

  arrives(call: Call): void {
    this.#note(call);
    this.worldsOf(call.key).arrives(call, this.clock.mono());
  }

  mayArrive(call: Call): void {
    this.#note(call);
    this.worldsOf(call.key).mayArrive(call, this.clock.mono());
  }

  answered(call: Call, answer: unknown): void {
    const { operation, key, owner = '' } = call;
    this.#stray.delete(owner);
    if (!this.worldsOf(key).answered(call, answer)) {
      this.verdicts.break(`no world allows that ${operation} of ${key} is answered ${show(answer)}`);
    }
    if (operation === 'acquire' && !isBusy(answer as object)) this.#granted(owner, (answer as { first: bigint }).first);
  }

  /** Whoever relied on that hold has been told that it is lost. */
  lost(owner: string): void {
    this.#over.add(owner);
  }

  /** Somebody deletes the key: whoever has asked for it so far may have lost it. */
  deleted(key: string): void {
    this.worldsOf(key).deleted(this.clock.mono());
    for (const owner of this.ownersOf(key)) this.#robbed.add(owner);
  }

  ownersOf(key: string): string[] {
    return [...this.#blocks.values()].filter((block) => block.key === key).map(({ owner }) => owner);
  }

  isRobbed(owner: string): boolean {
    return this.#robbed.has(owner);
  }

  isStray(owner: string): boolean {
    return this.#stray.has(owner);
  }

  #note({ operation, key, owner = '', at }: Call): void {
    if (operation !== 'acquire') return;
    if (!this.#blocks.has(owner)) this.#blocks.set(owner, { owner, key, arrival: this.#arrivals++, first: undefined });
    if (this.clock.mono() - at >= OPERATION_TIMEOUT_MS || this.#over.has(owner)) this.#stray.add(owner);
  }

  /** One owner, one block; and blocks grow in the order in which the store granted them. */
  #granted(owner: string, first: bigint): void {
    const block = this.#blocks.get(owner);
    if (!block) throw new Error('Granted without having been asked for.');
    if (block.first !== undefined && block.first !== first)
      this.verdicts.break('F23: a repeated request got other tokens');
    block.first = first;
  }
}

function show(answer: unknown): string {
  return typeof answer === 'object' && answer !== null ? (isBusy(answer) ? 'busy' : 'granted') : String(answer);
}
