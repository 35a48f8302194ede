import { randomUUID } from 'node:crypto';
import { serializeMetadata } from '../../../lib/core/recipes/refresh/cache.metadata.js';
import { type RedisServer, startRedis } from '../../support/servers/redis-server.js';
import { now, periodSince } from '../../support/timing/period.js';
import { retryOnStall, TimingFailure } from '../../support/timing/retry-on-stall.js';
import { timeoutForRounds, rounds, firstInQuickRun } from '../../support/rounds.js';
import { LEASE_BASED_BACKENDS, type LeaseBasedBackend } from '../../support/fixtures/contended-backends.js';
import { type RequestResult, RefreshFleet } from './refresh.fleet.js';

/** The number of callers in each of the four processes. */
const CALLERS = 2_500;
const HOUR = 60 * 60 * 1000;
/**
 * A shorter delay can neither end the shortest lease (3 s) nor exceed the timeout of the backend or the cache (2 s).
 */
const FATAL_DELAY_MS = 1_500;
/** Delays that are spread over a longer time than this do not add up to a timeout or a lost lease. */
const SHORTEST_LEASE_MS = 3_000;

describe.each(firstInQuickRun(['redis', 'sqlite', 'postgres', 'mariadb'] as const))(
  'cache stampede protection on %s',
  (name) => {
    let backend: LeaseBasedBackend;
    let cache: RedisServer;
    let fleet: RefreshFleet;

    beforeAll(async () => {
      [backend, cache] = await Promise.all([LEASE_BASED_BACKENDS[name](), startRedis()]);
    }, 120_000);
    afterEach(() => fleet.kill());
    afterAll(() => Promise.all([backend.stop(), cache.stop()]));

    /** Writes a stale value to the cache. */
    const writeStaleValue = (key: string): Promise<unknown> =>
      cache.administer(async (redis) => {
        await redis.set(key, '"old"');
        await redis.set(`${key}#date`, JSON.stringify(serializeMetadata({ at: Date.now() - HOUR / 2 })));
      });

    /** Requests `count` values one after another from the same processes, and checks every one of them. */
    function expectEach(
      count: number,
      expected: { readonly loads: number; readonly value: string },
      request: (key: string) => Promise<RequestResult>,
    ): Promise<void> {
      return retryOnStall(async () => {
        fleet = await RefreshFleet.start(backend.url, cache.adminUrl);
        const results: (RequestResult & { readonly requestedAt: number })[] = [];
        const listFailed = (): typeof results => results.filter(({ errors }) => errors.length > 0);
        while (results.length < count && listFailed().length === 0) {
          const requestedAt = now();
          const result = await request(randomUUID());
          // The fleet adds late loads to this object, so it must not be copied.
          results.push(Object.assign(result, { requestedAt }));
        }
        // A duplicate load may start late, and closing waits for it.
        await fleet.close();
        for (const { loads, values, errors } of results) {
          if (errors.length > 0) expect(loads).toBeLessThanOrEqual(expected.loads + errors.length);
          else expect({ loads, values }).toEqual({ loads: expected.loads, values: new Set([expected.value]) });
        }
        // A background refresh can outlast its request, so an error may belong to an earlier request than the last.
        const failed = listFailed();
        const errors = failed.flatMap((result) => result.errors);
        if (errors.length > 0)
          throw new TimingFailure(`${errors.length} errors, the first: ${errors[0]}`, {
            delayMs: FATAL_DELAY_MS,
            during: failed.map(({ requestedAt }) => periodSince(requestedAt)),
            withinMs: SHORTEST_LEASE_MS,
          });
      });
    }

    const expiries = rounds('expiries');
    it(
      `serves a stale value to 10,000 callers in 4 processes while one process reloads it (${expiries} values)`,
      async () => {
        await expectEach(expiries, { loads: 1, value: 'old' }, async (key) => {
          await writeStaleValue(key);
          return await fleet.request(key, { callers: CALLERS, loadsUntil: 'resolved' });
        });
      },
      timeoutForRounds(120_000),
    );

    it(
      `loads a missing value once for 10,000 callers in 4 processes (${expiries} values)`,
      async () => {
        await expectEach(expiries, { loads: 1, value: 'load 1' }, (key) =>
          fleet.request(key, { callers: CALLERS, loadsUntil: 'requested' }),
        );
      },
      timeoutForRounds(120_000),
    );

    const killCount = rounds('killedLoaders');
    it.each(
      firstInQuickRun([
        ['missing', 'load 2'],
        ['stale', 'old'],
      ] as const),
    )(
      `loads a %s value in exactly one other process after kill -9 of the loader (${killCount} values)`,
      async (kind, value) => {
        await expectEach(killCount, { loads: 2, value }, async (key) => {
          if (kind === 'stale') await writeStaleValue(key);
          return await fleet.request(key, { callers: CALLERS, loadsUntil: 'requested', killsFirstLoader: true });
        });
      },
      timeoutForRounds(120_000),
    );
  },
);
