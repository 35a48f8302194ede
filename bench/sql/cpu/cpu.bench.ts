/*
 * V8 needs thousands of sales to optimise this much code. Each case therefore keeps its
 * process for all rounds. The processes share the servers, and only one of them works at a time.
 */

import type { ChildProcess } from 'node:child_process';
import type { SqlEngine } from '../../../test/support/servers/sql-engines.js';
import { withRedis } from '../../redis/with-redis.js';
import type { Benchmark, Metrics } from '../../support/benchmark.js';
import { getChildFolder, receive, startChild, stopChild } from '../../support/child.js';
import { assertNoViolations, NESTJS_LOCKED } from '../../support/subject.js';
import { CPU_METRICS, SET_NX } from '../fenced/case-names.js';
import type { Urls } from '../fenced/sellers.js';
import { countWrongStocks, createTables } from '../fenced/stock.js';
import { ENGINE_NAMES } from '../support/cases.js';
import { withSqlServer } from '../support/with-sql-server.js';
import { type Batch, type BatchResult, serveBatches } from './cpu.work.js';
import type { ShopOptions } from './shop.js';

const PRODUCTS = [1, 2, 3, 4, 5, 6, 7, 8];
const WARM_UP_CALLS_EACH = 1_000;
/** These calls precede each measurement, and reopen the connections that the idle pool has closed. */
const LEAD_CALLS_EACH = 20;

class Contest {
  /** By lock and build. */
  readonly #children = new Map<string, ChildProcess>();
  readonly #sales: (readonly number[])[] = [];

  constructor(private readonly urls: Urls) {}

  async measure(lock: ShopOptions['lock'], ms: number): Promise<Metrics> {
    const key = `${lock} ${getChildFolder()}`;
    const child = this.#children.get(key) ?? (await this.#start(key, lock));
    await this.#run(child, 'sell', LEAD_CALLS_EACH);
    const sale = await this.#run(child, 'sell', 1, ms);
    await this.#run(child, 'read', LEAD_CALLS_EACH);
    const read = await this.#run(child, 'read', 1, ms / 2);
    const wrong = await countWrongStocks(this.urls.url, this.#sales.flat());
    assertNoViolations('a wrong stock', wrong, { module: lock, retryMs: 0 });
    return { [CPU_METRICS.sale]: sale, [CPU_METRICS.read]: read };
  }

  async close(): Promise<void> {
    for (const child of this.#children.values()) await stopChild(child);
  }

  async #start(key: string, lock: ShopOptions['lock']): Promise<ChildProcess> {
    const child = startChild('sql/cpu/cpu.work', serveBatches, { ...this.urls, lock });
    this.#children.set(key, child);
    process.stderr.write(`    warming up process ${String(child.pid)} …\n`);
    await receive(child);
    // In turns, so that the shared code is optimised for both operations.
    for (const operation of ['read', 'sell', 'read', 'sell'] as const)
      await this.#run(child, operation, WARM_UP_CALLS_EACH / 2);
    return child;
  }

  /** @returns the CPU time per call, in µs */
  async #run(child: ChildProcess, operation: Batch['operation'], callsEach: number, ms = 0): Promise<number> {
    child.send({ operation, products: PRODUCTS, callsEach, ms } satisfies Batch);
    const { cpuMicros, calls } = (await receive(child)) as BatchResult;
    if (operation === 'sell') this.#sales.push(calls);
    return cpuMicros / calls.length;
  }
}

export function sqlCpu(engine: SqlEngine): Benchmark {
  let contest: Contest;
  return {
    name: `${ENGINE_NAMES[engine]}, the CPU time of a NestJS application: ${String(PRODUCTS.length)} callers on distinct keys`,
    settings:
      'the sell() of docs/guides/database-writes.md, and a read without a lock; both cases use the same TypeORM code and lock in Redis; ' +
      `warm-up: ${String(WARM_UP_CALLS_EACH * PRODUCTS.length)} calls of each; checks the stock of every product`,
    better: 'less',
    around: (runRounds) =>
      withRedis(({ url: redisUrl }) =>
        withSqlServer(engine, async (url) => {
          await createTables(url, PRODUCTS.length);
          contest = new Contest({ url, redisUrl });
          try {
            await runRounds();
          } finally {
            await contest.close();
          }
        }),
      ),
    cases: {
      [SET_NX]: ({ ms }) => contest.measure('SET NX', ms),
      [NESTJS_LOCKED]: ({ ms }) => contest.measure('fenced', ms),
    },
  };
}
