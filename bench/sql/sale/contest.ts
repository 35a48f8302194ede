import type { ChildProcess } from 'node:child_process';
import type { TcpProxy } from '../../../test/support/proxy/tcp-proxy.js';
import type { SqlEngine } from '../../../test/support/servers/sql-engines.js';
import { getChildFolder, receive, startChild, stopChild } from '../../support/child.js';
import { monotonicMs } from '../../support/monotonic.js';
import { DELAY, withProxiedServers } from '../fenced/wire.js';
import { findDifferences } from './accounts.js';
import { CASES, type Contestant, isOwnContestant, PROCESSES } from './names.js';
import { type SaleLog, serveWorkloads, type Workload } from './sale.work.js';
import { createSaleTables, takeStored } from './tables.js';

const WARM_UP = { buyers: 20, ms: 1_500 };
/** Time for the start message to reach all processes. */
const START_DELAY_MS = 20;

export interface Crowd {
  /** The number of callers in all processes together. */
  readonly buyers: number;
  readonly ms: number;
  readonly hasBadItems?: boolean;
}

/** The calls and reads of all processes. */
export interface CrowdLog extends SaleLog {
  /** In monotonic ms. */
  readonly startAt: number;
}

/** With shorter intervals, the failed attempts of `SET NX` slow down the holder. */
const getRetryMs = (buyers: number): number => Math.max(10, buyers / 4);

/**
 * The processes of a benchmark, which live for all rounds so that their code stays optimised. The peers share one set
 * of processes, and each build of nestjs-locked has another. Only one set works at a time.
 */
export class Contest {
  readonly #fleets = new Map<string, ChildProcess[]>();
  readonly #warmedUp = new Set<string>();

  /** @param url the database, without the proxy */
  constructor(
    private readonly url: string,
    private readonly database: TcpProxy,
    private readonly redis: TcpProxy,
  ) {}

  /** Lets the crowd buy, and checks the accounts. With several contestants, each caller uses them in turn. */
  async run(contestants: readonly Contestant[], crowd: Crowd): Promise<CrowdLog> {
    const usesLibrary = contestants.some(isOwnContestant);
    const fleetName = usesLibrary ? getChildFolder() : 'peers';
    const fleet = this.#fleets.get(fleetName) ?? (await this.#start(fleetName));
    for (const contestant of contestants) {
      const key = `${fleetName} ${contestant}`;
      if (!this.#warmedUp.has(key)) await this.#sell(fleet, [contestant], WARM_UP);
      this.#warmedUp.add(key);
    }
    const delays = [this.database, this.redis].map((proxy) => proxy.add(DELAY, 'toServer'));
    const log = await this.#sell(fleet, contestants, crowd);
    for (const delay of delays) delay.remove();
    return log;
  }

  async close(): Promise<void> {
    await Promise.all([...this.#fleets.values()].flat().map(stopChild));
  }

  async #start(name: string): Promise<ChildProcess[]> {
    const urls = { url: this.database.url, redisUrl: this.redis.url };
    const fleet = Array.from({ length: PROCESSES }, (_, index) =>
      startChild('sql/sale/sale.work', serveWorkloads, { ...urls, index }),
    );
    this.#fleets.set(name, fleet);
    await Promise.all(fleet.map(receive));
    return fleet;
  }

  async #sell(fleet: readonly ChildProcess[], contestants: readonly Contestant[], crowd: Crowd): Promise<CrowdLog> {
    const { buyers, ms, hasBadItems = false } = crowd;
    const children = fleet.slice(0, buyers);
    const ask = (message: Workload | number): Promise<unknown[]> =>
      Promise.all(
        children.map((child) => {
          child.send(message);
          return receive(child);
        }),
      );
    await ask({ contestants, callers: buyers / children.length, hasBadItems, retryMs: getRetryMs(buyers), ms });
    const startAt = monotonicMs() + START_DELAY_MS;
    const logs = (await ask(startAt)) as SaleLog[];
    const calls = logs.flatMap((log) => log.calls);

    const differences = findDifferences(calls, await takeStored(this.url));
    if (contestants.includes('noLock')) {
      if (differences.length === 0) throw new Error('The accounts add up without a lock, so their check is broken.');
    } else if (differences.length > 0) {
      throw new Error(`${contestants.map((each) => CASES[each]).join(' and ')}: ${differences.join('; ')}.`);
    }
    return { startAt, calls, reads: logs.flatMap((log) => log.reads) };
  }
}

/** Runs `work` with a contest on new servers. */
export function withContest(engine: SqlEngine, work: (contest: Contest) => Promise<void>): Promise<void> {
  return withProxiedServers(engine, [], async ({ url, database, redis }) => {
    await createSaleTables(url);
    const contest = new Contest(url, database, redis);
    try {
      await work(contest);
    } finally {
      await contest.close();
    }
  });
}
