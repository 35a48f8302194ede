import type { ClientSettings, ContentionResult } from '../../support/lock-clients/lock-process.js';
import { LockProcessPool } from '../../support/lock-clients/lock-process-pool.js';
import { rounds, firstInQuickRun } from '../../support/rounds.js';
import { type Server, startServer } from '../../support/servers/start-server.js';

const RETRY_MS = 50;
/** How late the other library's retry can be on a busy machine. */
const LATENESS_MS = 50;
const HOLD_MS = 1;
/** How long one of this library's processes keeps a hold for local handovers. */
const HANDOVER_MS = 25;

describe('fairness towards other libraries that poll', () => {
  let server: Server;
  let processes: LockProcessPool;

  beforeAll(async () => {
    server = await startServer('redis');
    processes = new LockProcessPool(server.url);
  }, 120_000);
  afterAll(async () => {
    await processes.stop();
    await server.stop();
  });
  afterEach(() => processes.returnAll());

  /** Lets all processes compete for one key for `ms`. Also returns the longest timer delay in any process. */
  async function contend(
    fleet: readonly { settings: Omit<ClientSettings, 'url'>; workers: number; holdMs?: number; restMs?: number }[],
    ms: number,
  ): Promise<{ demands: ContentionResult[]; delayMs: number }> {
    const clients = await processes.borrow(...fleet.map(({ settings }) => settings));
    const results = await Promise.all(
      clients.map((client, i) => {
        const { workers, holdMs = HOLD_MS, restMs = 0 } = fleet[i]!;
        return client.contend({ key: 'wanted', ms, workers, holdMs, restMs });
      }),
    );
    return { demands: results, delayMs: Math.max(...results.map((result) => result.delayMs)) };
  }

  it.each(firstInQuickRun(['redlock', 'redis-semaphore', 'redis-py'] as const))(
    'with foreignRetry, %s gets the key every second against 100 callers of this library',
    async (client) => {
      const foreignRetry = RETRY_MS + LATENESS_MS;
      const ours = { settings: { client: 'nestjs-locked', foreignRetry }, workers: 25 } as const;
      const theirs = { settings: { client, retryMs: RETRY_MS }, workers: 1, restMs: RETRY_MS } as const;
      const seconds = rounds('foreignSeconds');
      const { demands: results, delayMs } = await contend([theirs, ours, ours, ours, ours], seconds * 1_000);
      const [foreign, ...rest] = results as [ContentionResult, ...ContentionResult[]];
      // A retry that is later than LATENESS_MS can miss a gap.
      const missed = Math.floor(foreign.delayMs / LATENESS_MS);
      expect(foreign.longestMs).toBeLessThan((1 + missed) * 1_000 + HANDOVER_MS + HOLD_MS + 4 * delayMs);
      expect(foreign.grants[0]).toBeGreaterThanOrEqual(Math.floor(seconds / (1 + missed)));
      for (const { grants } of rest) expect(Math.min(...grants)).toBeGreaterThan(0);
    },
  );

  it("with compat: 'redlock', every worker of both libraries gets a share of the grants", async () => {
    // The defaults of redlock: one retry every 200 ± 100 ms.
    const redlock = { client: 'redlock', retryMs: 200, jitterMs: 100 } as const;
    const ours = { client: 'nestjs-locked', compat: 'redlock' } as const;
    const redlockFleet = { settings: redlock, workers: 5, holdMs: 50, restMs: 200 };
    const ourFleet = { settings: ours, workers: 10, holdMs: 50 };
    const { demands: results } = await contend([redlockFleet, redlockFleet, ourFleet, ourFleet], 8_000);
    const [redlockGrants = [], ourGrants = []] = [results.slice(0, 2), results.slice(2)].map((fleet) =>
      fleet.flatMap(({ grants }) => grants),
    );
    // The order of polling callers is random, so only check that no worker starves and that each fleet gets a share.
    expect(Math.min(...redlockGrants, ...ourGrants)).toBeGreaterThan(0);
    expect(mean(redlockGrants)).toBeGreaterThan(mean(ourGrants));
    expect(mean(ourGrants)).toBeGreaterThan(mean(redlockGrants) / 6);
  });
});

function mean(numbers: readonly number[]): number {
  return numbers.reduce((sum, value) => sum + value) / numbers.length;
}
