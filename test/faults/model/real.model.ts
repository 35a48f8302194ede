import { setImmediate, setTimeout as sleep } from 'node:timers/promises';
import { systemClock } from '../../../lib/core/util/clock.js';
import type { LockBackend } from '../../../lib/core/index.js';
import { Locker } from '../../../lib/core/index.js';
import { TcpProxy } from '../../support/proxy/tcp-proxy.js';
import { Calls } from './calls.js';
import type { Command, Scales } from './commands.js';
import { Play } from './play.js';
import { type RealClaim, RealClaims } from './real-claims.js';
import { RealMember } from './real-member.js';
import { Verdicts } from './verdicts.js';

export const REAL_SCALES: Scales = {
  processes: 2,
  keys: ['a'],
  leases: [300, 600],
  waits: [0, 50, 1_500, 1_500],
  longMs: 1_200,
  harm: 3,
  // A driver has its own time, and does not sleep; what a store keeps is its own business.
  without: ['sleep', 'deleteKey'],
};

const STEP_MS = 100;
/** So often it is looked whether all has ended: waits, time-outs and the ends of sessions together take no longer. */
const MOST_STEPS = 200;
/** As long as the dead may hold a key, and the queue before it. */
const FREE_WITHIN_MS = 10_000;

/** A store of a spec's own. */
export interface RealStore {
  /** None: a file, without a way to it that could be cut. */
  readonly url: string | undefined;
  open(url: string | undefined): LockBackend;
  /** What is kept for keys that nobody holds. */
  leftovers(): Promise<number>;
  stop(): Promise<void>;
}

/** Several processes on one real store, each behind a proxy; keys of its own, so that others can run beside it. */
export class RealModel extends Play<RealMember, RealClaim> {
  readonly verdicts = new Verdicts(systemClock);
  protected readonly claims = new RealClaims(this.verdicts);
  protected readonly calls = new Calls<RealMember>(
    systemClock,
    { worldsOf: () => ({ mayBeTakenSince: () => true }) },
    this.verdicts,
  );

  private constructor(
    private readonly store: RealStore,
    private readonly name: string,
    private readonly proxies: (TcpProxy | undefined)[],
  ) {
    super();
    for (let i = 0; i < REAL_SCALES.processes; i++) this.members.push(this.start());
  }

  static async run(store: RealStore, name: string, commands: readonly Command[]): Promise<Verdicts> {
    const successors = commands.filter(({ do: what }) => what === 'crash' || what === 'close').length;
    const proxies = await Promise.all(
      Array.from({ length: REAL_SCALES.processes + successors }, async () =>
        store.url ? await TcpProxy.start(store.url) : undefined,
      ),
    );
    const model = new RealModel(store, name, proxies);
    try {
      for (const command of commands) {
        await model.play('key' in command ? model.#named(command) : command);
        // Whoever has been granted its lease has it, before it is made to give up.
        await setImmediate();
      }
      await model.#settle();
    } finally {
      await Promise.all([...model.members, ...model.retired].map((member) => member.end()));
      await Promise.all(model.proxies.map(async (spare) => spare?.close()));
    }
    return model.verdicts;
  }

  protected start(): RealMember {
    const proxy = this.proxies.shift();
    return new RealMember(this.store.open(proxy?.url), proxy);
  }

  protected advance(ms: number): Promise<void> {
    return sleep(ms);
  }

  protected deleteKey(): Promise<void> {
    return Promise.resolve();
  }

  protected mayLose(): boolean {
    return true;
  }

  #named<C extends Command & { readonly key: string }>(command: C): C {
    return { ...command, key: `${this.name}-${command.key}` };
  }

  async #settle(): Promise<void> {
    for (const member of this.living) {
      await member.heal();
      member.resume();
    }
    for (let step = 0; step < MOST_STEPS && this.unsettled + this.held.length > 0; step++) {
      this.releaseAll();
      await sleep(STEP_MS);
    }
    if (this.unsettled > 0) this.verdicts.break(`(d) ${this.unsettled} never end`);
    for (const { locker } of this.living) {
      const { held, waiting } = locker.counts();
      if (held + waiting > 0) this.verdicts.break(`(e) ${held} held, ${waiting} waiting`);
    }
    const visitor = new Locker(this.store.open(this.store.url));
    for (const key of REAL_SCALES.keys) {
      await visitor
        .using(`${this.name}-${key}`, { wait: FREE_WITHIN_MS }, () => undefined)
        .catch((error: unknown) => this.verdicts.break(`(e) ${key}: ${String(error)}`));
    }
    for (const member of this.members) this.close(member);
    await visitor.close();
    for (let step = 0; step < MOST_STEPS && this.unsettled > 0; step++) await sleep(STEP_MS);
    if (this.unsettled > 0) this.verdicts.break(`(d) ${this.unsettled} do not close`);
  }
}
