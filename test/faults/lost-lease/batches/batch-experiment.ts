import { setImmediate } from 'node:timers/promises';
import { lockChannels, type LostEvent } from 'nestjs-locked/core';
import type pg from 'pg';
import type { TestClient, TestDatabase } from '../../../support/fencing/rules/rule.js';
import type { AddedToxic, TcpProxy } from '../../../support/proxy/tcp-proxy.js';
import { subscribeTo } from '../../../support/subscribe-to.js';
import { pollUntil } from '../../../support/timing/poll-until.js';
import type { Application } from '../application.js';
import type { JumpingClock } from '../jumping-clock.js';
import { getLoss, type LossName } from '../losses.js';
import { describeOutcome, findDamage, findWrongOutcomes, HOLDER_ITEMS, type Result, RIVAL_ITEMS } from './audit.js';
import { Counter } from './counter.js';
import { Steps } from './steps.js';

export const MAX_STEPS = 28;
/** The database's own three accounts come first, and then two for the dry runs. */
const DRY_IDS = [4, 5];
const FIRST_ID = 6;

export interface Setup {
  readonly holder: Application;
  readonly rival: Application;
  readonly rivalClient: TestClient;
  /** Lies between the holder and the data. */
  readonly proxy: TcpProxy;
  readonly data: TestDatabase;
  /** The database of the locks. */
  readonly database: pg.Pool;
  readonly clock: JumpingClock;
  /** Knex gives up on a ROLLBACK after 5 s of real time, and returns the paused connection to its pool. */
  readonly canPauseRollback: boolean;
  /** Called while the holders are paused. Returns a function that counts the keys on which they block a transaction. */
  watchBlocked(): Promise<() => Promise<number>>;
}

/** Calls that were made at once. */
class Calls {
  readonly outcomes: Promise<PromiseSettledResult<unknown>[]>;
  hasEnded = false;

  constructor(calls: Promise<unknown>[]) {
    this.outcomes = Promise.allSettled(calls).finally(() => (this.hasEnded = true));
  }
}

interface Holder {
  readonly id: number;
  readonly steps: Steps;
  readonly toxic: AddedToxic;
  readonly calls: Calls;
}

/** Runs a method with `batch` in two applications, like `Experiment` does with a program. */
export class BatchExperiment {
  constructor(
    private readonly setup: Setup,
    private readonly isImpatient: boolean,
  ) {}

  /** Runs the holder and then the rival without a fault, and returns the steps under the holder's first lease. */
  async discoverSteps(): Promise<string[]> {
    await this.#createAccounts(DRY_IDS);
    let names: string[] = [];
    // The first transaction of an application also examines its connection.
    for (const id of DRY_IDS) {
      const { steps, toxic, calls } = this.#startHolder(id);
      await calls.outcomes;
      toxic.remove();
      const result = await this.#getResult(id, calls, this.#startRival(id));
      expect(result.outcomes.map(describeOutcome).join()).toBe('stored,stored,declined,stored,stored,stored');
      expect([result.runs.join(' '), findDamage(result)]).toEqual(['0,1,2,3 0,1 2,3 2 3', []]);
      names = steps.names.slice(0, steps.names.indexOf('after COMMIT') + 1);
    }
    expect(names.join()).toMatch(/^with BEGIN.*slow work.*after ROLLBACK,with BEGIN.*slow work.*write.*after COMMIT$/);
    expect(names.length).toBeLessThanOrEqual(MAX_STEPS);
    return names;
  }

  /**
   * Pauses one holder at each step. All of them lose their leases at once. Each rival then runs until it has ended or
   * waits for its holder's transaction, and the holders resume.
   *
   * @returns a line for each problem
   */
  async loseAtEachStep(names: readonly string[], loss: LossName): Promise<string[]> {
    const pauses = [...names.keys()].filter((at) => this.setup.canPauseRollback || !names[at]!.includes('ROLLBACK'));
    const ids = pauses.map((_, index) => FIRST_ID + index);
    await this.#createAccounts(ids);
    const holders: Holder[] = [];
    const rivals: Calls[] = [];
    try {
      for (const [index, at] of pauses.entries()) {
        const holder = this.#startHolder(FIRST_ID + index, at);
        holders.push(holder);
        await Promise.race([holder.steps.paused.opened, holder.calls.outcomes]);
        expect(holder.steps.names).toEqual(names.slice(0, at + 1));
      }
      const countBlocked = await this.setup.watchBlocked();
      await this.#lose(loss, holders, async () => {
        rivals.push(...ids.map((id) => this.#startRival(id)));
        await pollUntil(
          'each rival has ended or waits for a transaction',
          async () => {
            const running = [...rivals.keys()].filter((index) => !rivals[index]!.hasEnded);
            const hasNoFence = (index: number) => holders[index]!.steps.names.at(-1) === 'with BEGIN in flight';
            return !running.some(hasNoFence) && running.length <= (await countBlocked());
          },
          60_000,
        );
      });
    } finally {
      resume(holders);
      await Promise.all([...holders.map(({ calls }) => calls), ...rivals].map(({ outcomes }) => outcomes));
    }
    const findings: string[] = [];
    for (const [index, { id, steps, calls }] of holders.entries()) {
      const result = await this.#getResult(id, calls, rivals[index]!);
      const fault = { loss, steps: steps.names, isImpatient: this.isImpatient };
      const problems = [...findDamage(result), ...findWrongOutcomes(result, fault)];
      findings.push(...problems.map((problem) => `Step ${steps.names.length}, ${steps.names.at(-1)}: ${problem}`));
    }
    return findings;
  }

  /** Inflicts the loss, runs `meanwhile`, and resumes the holders. Fails unless each of them has lost its lease. */
  async #lose(name: LossName, holders: readonly Holder[], meanwhile: () => Promise<void>): Promise<void> {
    const { holder, clock, database } = this.setup;
    const loss = getLoss(name);
    const grants = await holder.listGrants();
    expect(grants.map(({ key }) => key).sort()).toEqual(holders.map(({ id }) => `item:${id}`).sort());
    const reported: string[] = [];
    const unsubscribe = subscribeTo(lockChannels.lost, ({ token, reason }: LostEvent) => {
      reported.push(`${token} ${reason}`);
    });
    const afterResume: (() => void)[] = [];
    try {
      await loss.inflict({ holder, grants, clock, database, afterResume });
      await meanwhile();
    } finally {
      resume(holders);
      await setImmediate();
      for (const callback of afterResume) callback();
      unsubscribe();
    }
    if (loss.reason) expect(reported.sort()).toEqual(grants.map(({ token }) => `${token} ${loss.reason}`).sort());
  }

  #startHolder(id: number, pauseAt?: number): Holder {
    const counter = this.setup.holder.nest.get(Counter);
    const steps = new Steps(pauseAt);
    const toxic = this.setup.proxy.add(steps.toxic);
    const method = this.isImpatient ? 'raiseImpatiently' : 'raise';
    return {
      id,
      steps,
      toxic,
      calls: new Calls(
        HOLDER_ITEMS.map((item) => counter[method](id, [{ ...item, slowWork: () => steps.slowWork() }])),
      ),
    };
  }

  #startRival(id: number): Calls {
    return new Calls(RIVAL_ITEMS.map((item) => this.setup.rival.nest.get(Counter).raise(id, [item])));
  }

  async #createAccounts(ids: readonly number[]): Promise<void> {
    const { rivalClient } = this.setup;
    await rivalClient.transactUnfenced(async (tx) => {
      for (const id of ids) await rivalClient.insert(tx, id);
    });
  }

  async #getResult(id: number, holder: Calls, rival: Calls): Promise<Result> {
    const outcomes = [...(await holder.outcomes), ...(await rival.outcomes)];
    const runs = this.setup.holder.nest.get(Counter).runs.get(id) ?? [];
    return { outcomes, runs, balance: Number((await this.setup.data.balances())[id - 1]) };
  }
}

function resume(holders: readonly Holder[]): void {
  for (const { steps, toxic } of holders) {
    steps.resumed.open();
    toxic.remove();
  }
}
