import { setTimeout as sleep } from 'node:timers/promises';
import { SqlFixture } from '../../support/fixtures/sql.fixture.js';
import { isLockError } from '../../../lib/core/contract/errors.js';
import { pollUntil } from '../../support/timing/poll-until.js';
import { timeoutForRounds, rounds } from '../../support/rounds.js';
import { withSchedulerDelay } from '../../support/timing/scheduler-delay.js';

const WITHIN_MS = 5_000;
const KEYS = ['a', 'b', 'c', 'd'];

/** Simulates an Aurora failover: the old writer becomes a reader, and keeps its client connections open. */
describe('mariadb: failover', () => {
  let old: SqlFixture;
  let next: SqlFixture;

  beforeAll(async () => {
    [old, next] = await Promise.all([SqlFixture.start('mariadb'), SqlFixture.start('mariadb')]);
  }, 120_000);

  afterAll(() => Promise.all([old, next].map((fixture) => fixture.stop())));

  it('grants locks again although the old writer keeps its connections open', async () => {
    const proxy = await old.proxy();
    const locker = old.locker(proxy.url);
    const acquireToken = (n: number) => locker.using(`order:${n}`, { wait: WITHIN_MS }, ({ token }) => token);
    // Opens one connection per call.
    await Promise.all([1, 2, 3, 4].map(acquireToken));
    await old.sql('SET GLOBAL read_only = 1');
    proxy.retarget(next.server.url);
    const tokens = await Promise.all([1, 2, 3, 4].map(acquireToken));
    expect(await next.getToken('order:4')).toBe(tokens[3]);
  });

  it(
    `grants locks again and never to two holders, ${String(rounds('failOvers'))} times under load`,
    async () => {
      const proxy = await old.proxy();
      const clients = [1, 2].map(() => old.locker(proxy.url));
      const load = new Load();
      const working = clients.flatMap((locker) =>
        KEYS.map((key) => load.work(key, (hold) => locker.using(key, { wait: '30s' }, hold))),
      );
      try {
        let servers: readonly [SqlFixture, SqlFixture] = [old, next];
        await old.sql('SET GLOBAL read_only = 0');
        for (let round = 0; round < rounds('failOvers'); round++) {
          await load.untilAllHeld();
          const [from, to] = servers;
          const { result, delayMs } = await withSchedulerDelay(async () => {
            await from.sql('SET GLOBAL read_only = 1');
            await copyLocks(from, to);
            await to.sql('SET GLOBAL read_only = 0');
            proxy.retarget(to.server.url);
            const switchedAt = performance.now();
            await load.untilAllHeld();
            return performance.now() - switchedAt;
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
    timeoutForRounds(120_000),
  );
});

/** Copies the lock rows, like a replica that is fully up to date. */
async function copyLocks(from: SqlFixture, to: SqlFixture): Promise<void> {
  const columns = ['name', 'owner', 'first_token', 'last_token', 'expires_at', 'wanted_until'];
  const rows = await from.sql('SELECT * FROM nestjs_locked');
  await to.clear();
  for (const row of rows) {
    const values = columns.map((column) => row[column]);
    await to.sql(`INSERT INTO nestjs_locked (${columns.join()}) VALUES (?, ?, ?, ?, ?, ?)`, values);
  }
}

/** Workers that acquire a few keys in a loop, and record any key that has two holders. */
class Load {
  readonly heldTwice: string[] = [];
  readonly errors: unknown[] = [];
  readonly #holders = new Map<string, number>();
  readonly #grants: number[] = [];
  #isStopped = false;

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
    while (!this.#isStopped) await using(hold).catch((error: unknown) => this.errors.push(error));
  }

  /** Resolves when every worker has been granted its key again. */
  async untilAllHeld(): Promise<void> {
    const before = [...this.#grants];
    const haveAllHeld = () => Promise.resolve(this.#grants.every((grants, worker) => grants > before[worker]!));
    await pollUntil('every worker was granted its key again', haveAllHeld);
  }

  stop(): void {
    this.#isStopped = true;
  }
}
