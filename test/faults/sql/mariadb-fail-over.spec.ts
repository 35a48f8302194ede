import { setTimeout as sleep } from 'node:timers/promises';
import { SqlStage } from '../../support/stages/sql.stage.js';
import { isLockError } from '../../../lib/core/contract/errors.js';
import { askUntil } from '../../support/timing/ask-until.js';
import { boundOfRounds, rounds } from '../../support/rounds.js';
import { withSchedulerDelay } from '../../support/timing/scheduler-delay.js';

const WITHIN_MS = 5_000;
const KEYS = ['a', 'b', 'c', 'd'];

/** As a cluster fails over whose old writer goes on as a reader, and leaves its clients their connections (Aurora). */
describe('mariadb: a fail-over', () => {
  let old: SqlStage;
  let next: SqlStage;

  beforeAll(async () => {
    [old, next] = await Promise.all([SqlStage.start('mariadb'), SqlStage.start('mariadb')]);
  }, 120_000);

  afterAll(() => Promise.all([old, next].map((stage) => stage.stop())));

  it('locks are granted again, although the old writer keeps its connections', async () => {
    const proxy = await old.proxy();
    const locker = old.locker(proxy.url);
    const ask = (n: number) => locker.using(`order:${n}`, { wait: WITHIN_MS }, ({ token }) => token);
    // One connection each.
    await Promise.all([1, 2, 3, 4].map(ask));
    await old.sql('SET GLOBAL read_only = 1');
    proxy.retarget(next.server.url);
    const tokens = await Promise.all([1, 2, 3, 4].map(ask));
    expect(await next.tokenOf('order:4')).toBe(tokens[3]);
  });

  it(
    `${String(rounds('failOvers'))} times under load: locks are granted again, and none is held twice`,
    async () => {
      const proxy = await old.proxy();
      const clients = [1, 2].map(() => old.locker(proxy.url));
      const load = new Load();
      const working = clients.flatMap((locker) =>
        KEYS.map((key) => load.work(key, (hold) => locker.using(key, { wait: '30s' }, hold))),
      );
      try {
        let servers: readonly [SqlStage, SqlStage] = [old, next];
        await old.sql('SET GLOBAL read_only = 0');
        for (let round = 0; round < rounds('failOvers'); round++) {
          await load.untilAllHeld();
          const [from, to] = servers;
          const { result, delayMs } = await withSchedulerDelay(async () => {
            await from.sql('SET GLOBAL read_only = 1');
            await copyLocks(from, to);
            await to.sql('SET GLOBAL read_only = 0');
            proxy.retarget(to.server.url);
            const switched = performance.now();
            await load.untilAllHeld();
            return performance.now() - switched;
          });
          expect(result).toBeLessThan(WITHIN_MS + delayMs);
          servers = [to, from];
        }
      } finally {
        load.stop();
      }
      await Promise.all(working);
      expect(load.heldTwice).toEqual([]);
      expect(load.errors.filter((error) => !isLockError(error))).toEqual([]);
    },
    boundOfRounds(120_000),
  );
});

/** As a replica has them that has missed nothing. */
async function copyLocks(from: SqlStage, to: SqlStage): Promise<void> {
  const columns = ['name', 'owner', 'first_token', 'last_token', 'expires_at', 'wanted_until'];
  const rows = await from.sql('SELECT * FROM nestjs_locked');
  await to.clear();
  for (const row of rows) {
    const values = columns.map((column) => row[column]);
    await to.sql(`INSERT INTO nestjs_locked (${columns.join()}) VALUES (?, ?, ?, ?, ?, ?)`, values);
  }
}

/** Callers that want a few keys all the time, and a look at who holds them. */
class Load {
  readonly heldTwice: string[] = [];
  readonly errors: unknown[] = [];
  readonly #holders = new Map<string, number>();
  readonly #grants: number[] = [];
  #isOver = false;

  async work(key: string, using: (hold: () => Promise<void>) => Promise<void>): Promise<void> {
    const worker = this.#grants.push(0) - 1;
    const hold = async (): Promise<void> => {
      const holders = (this.#holders.get(key) ?? 0) + 1;
      this.#holders.set(key, holders);
      if (holders > 1) this.heldTwice.push(key);
      this.#grants[worker]!++;
      await sleep(5);
      this.#holders.set(key, this.#holders.get(key)! - 1);
    };
    while (!this.#isOver) await using(hold).catch((error: unknown) => this.errors.push(error));
  }

  /** Settles when each caller was granted its key once more. */
  async untilAllHeld(): Promise<void> {
    const before = [...this.#grants];
    const all = () => Promise.resolve(this.#grants.every((grants, worker) => grants > before[worker]!));
    await askUntil('everybody has its turn', all);
  }

  stop(): void {
    this.#isOver = true;
  }
}
