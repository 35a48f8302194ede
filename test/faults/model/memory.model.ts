import type { LockBackend } from '../../../lib/core/contract/backend.js';
import { Locker, OPERATION_TIMEOUT_MS } from '../../../lib/core/index.js';
import { MemoryBackend } from '../../../lib/backends/memory/index.js';
import { FakeClock } from '../../../lib/testing/fakes/fake-clock.js';
import { seeded } from '../../support/random.js';
import { Calls } from './calls.js';
import { type Claim, Claims } from './claims.js';
import type { Command, Scales } from './commands.js';
import { Member, POLLED, type StoreKind } from './member.js';
import { LONGEST_HOP_MS } from './network.js';
import { Play } from './play.js';
import { StoreWatch } from './store-watch.js';
import { Verdicts } from './verdicts.js';

export const SCALES: Scales = {
  processes: 3,
  keys: ['a', 'b'],
  leases: [150, 400, 1_000, 20_000],
  waits: [0, 5, 300, 6_000],
  longMs: 2_500,
  harm: 1,
};

/** Longer than any pause before a store that failed is asked again, shorter than the longest lease. */
const QUIET_MS = 9_000;
const STEP_MS = 500;
const MOST_STEPS = 60;

/** A store that also tells how much it keeps. */
export type SizedStore = LockBackend & { readonly size: number };
export type MakeStore = (clock: FakeClock) => SizedStore;

/** Several processes on one store in memory, under one clock that goes only when told. */
export class MemoryModel extends Play<Member, Claim> {
  readonly clock = new FakeClock();
  readonly verdicts = new Verdicts(this.clock);
  readonly watch = new StoreWatch(this.clock, this.verdicts);
  protected readonly claims = new Claims(this.clock, this.watch, this.verdicts);
  protected readonly calls = new Calls<Member>(this.clock, this.watch, this.verdicts);
  readonly #real: SizedStore;
  readonly #hopMs: () => number;

  constructor(
    order: number,
    private readonly kind: StoreKind = POLLED,
    make: MakeStore = (clock) => new MemoryBackend(clock),
  ) {
    super();
    this.#real = make(this.clock);
    const random = seeded(order);
    // 0: everything arrives in the order in which it was sent.
    this.#hopMs = order === 0 ? () => 0 : () => random() ** 3 * LONGEST_HOP_MS;
    for (let i = 0; i < SCALES.processes; i++) this.members.push(this.start());
  }

  async run(commands: readonly Command[]): Promise<void> {
    for (const command of commands) {
      await this.play(command);
      await this.advance(0);
    }
    await this.#settle();
    await this.#checkResidue();
  }

  protected start(): Member {
    return new Member(this.clock, this.#real, this.kind, this.#hopMs, this.watch, (member) => {
      this.claims.resumed(member);
    });
  }

  protected async advance(ms: number): Promise<void> {
    await this.clock.advance(ms);
    this.claims.check();
    this.calls.check((member, key) => this.holds(member, key));
  }

  /** The store's way to do so: its owner, whoever it is, gives it back. */
  protected async deleteKey(key: string): Promise<void> {
    // First, and all at once: who waits may be granted the key as soon as it is free.
    this.watch.deleted(key);
    await Promise.all(this.watch.ownersOf(key).map((owner) => this.#real.abandon(key, owner)));
  }

  protected mayLose({ grant, member, wish }: Claim): boolean {
    return this.watch.isRobbed(grant.owner) || member.isTroubledWithin(wish.lease + OPERATION_TIMEOUT_MS);
  }

  /** All is healed and given back: everything that was begun ends. */
  async #settle(): Promise<void> {
    for (const member of this.living) {
      member.resume();
      member.network.heal();
    }
    for (let step = 0; step < MOST_STEPS && this.unsettled + this.held.length > 0; step++) {
      this.releaseAll();
      await this.advance(STEP_MS);
    }
    if (this.unsettled > 0) this.verdicts.break(`(d) ${this.unsettled} never end`);
  }

  async #checkResidue(): Promise<void> {
    await this.advance(QUIET_MS);
    for (const member of this.living) this.#checkOrphans(member);
    await this.advance(3 * Math.max(...SCALES.leases));
    for (const { locker } of this.living) {
      const { held, waiting } = locker.counts();
      if (held + waiting > 0) this.verdicts.break(`(e) ${held} held, ${waiting} waiting`);
    }
    for (const key of SCALES.keys) await this.#takeAlone(key);
    if (this.#real.size > 0) this.verdicts.break(`(e) ${this.#real.size} entries remain`);
    for (const member of this.members) this.close(member);
    await this.advance(2 * OPERATION_TIMEOUT_MS);
    if (this.unsettled > 0) this.verdicts.break(`(d) ${this.unsettled} do not close`);
    if (this.clock.pendingTimers > 0) this.verdicts.break(`(e) ${this.clock.pendingTimers} timers remain`);
  }

  /** What nobody uses and nobody has lost sight of is given back long before its lease would end. */
  #checkOrphans({ store, isClosing }: Member): void {
    for (const key of SCALES.keys) {
      const owner = this.watch.worldsOf(key).ownerFor(this.clock.mono());
      if (owner === undefined || isClosing || this.watch.isStray(owner)) continue;
      if (!store.calls.some((call) => call.owner === owner)) continue;
      this.verdicts.break(`R07: ${key} is nobody's, and nobody gives it back`);
    }
  }

  async #takeAlone(key: string): Promise<void> {
    const locker = new Locker(this.#real, { clock: this.clock });
    const taken = await locker.tryAcquire(key);
    if (!taken) this.verdicts.break(`(e) ${key} is still taken`);
    await taken?.release();
  }
}
