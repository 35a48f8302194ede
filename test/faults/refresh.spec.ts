import { randomUUID } from 'node:crypto';
import { serializeMetadata } from '../../lib/core/recipes/refresh/cache.metadata.js';
import { type RedisServer, startRedis } from '../support/servers/redis-server.js';
import { retryOnStall, TimingFailure } from '../support/timing/retry-on-stall.js';
import { boundOfRounds, rounds, some } from '../support/rounds.js';
import { LEASING_STORES, type LeasingStore } from '../support/stages/contended.store.js';
import { type Asked, RefreshFleet } from './refresh.fleet.js';

/** In each of four processes. */
const CALLERS = 2_500;
const HOUR = 60 * 60 * 1000;
/** A shorter delay can neither end the shortest lease (3 s) nor exceed the timeout of the backend or the cache (2 s). */
const FATAL_DELAY_MS = 1_500;

describe.each(some(['redis', 'sqlite', 'postgres', 'mariadb'] as const))('one load for all, locks in %s', (name) => {
  let store: LeasingStore;
  let cache: RedisServer;
  let fleet: RefreshFleet;

  beforeAll(async () => {
    [store, cache] = await Promise.all([LEASING_STORES[name](), startRedis()]);
  }, 120_000);
  afterEach(() => {
    fleet.kill();
  });
  afterAll(() => Promise.all([store.stop(), cache.stop()]));

  /** Puts a value there that is no longer fresh. */
  const expired = (key: string): Promise<unknown> =>
    cache.administer(async (redis) => {
      await redis.set(key, '"old"');
      await redis.set(`${key}#date`, JSON.stringify(serializeMetadata({ at: Date.now() - HOUR / 2 })));
    });

  /** Requests `count` values one after another from the same processes, and checks every one of them. */
  function expectEach(
    count: number,
    expected: { readonly loads: number; readonly value: string },
    ask: (key: string) => Promise<Asked>,
  ): Promise<void> {
    return retryOnStall(async (resetStall) => {
      fleet = await RefreshFleet.start(store.url, cache.adminUrl);
      const results: Asked[] = [];
      const reportedErrors = (): string[] => results.flatMap(({ errors }) => errors);
      while (results.length < count && reportedErrors().length === 0) {
        await resetStall();
        results.push(await ask(randomUUID()));
      }
      // A duplicate load may start late, and closing waits for it.
      await fleet.close();
      for (const { loads, values, errors } of results) {
        if (errors.length > 0) expect(loads).toBeLessThanOrEqual(expected.loads + errors.length);
        else expect({ loads, values }).toEqual({ loads: expected.loads, values: new Set([expected.value]) });
      }
      const errors = reportedErrors();
      if (errors.length > 0)
        throw new TimingFailure(`${errors.length} errors, the first: ${errors[0]}`, { delayMs: FATAL_DELAY_MS });
    });
  }

  const expiries = rounds('expiries');
  it(
    `${expiries} values expire: 10,000 callers in 4 processes get the old one, and one process loads`,
    async () => {
      await expectEach(expiries, { loads: 1, value: 'old' }, async (key) => {
        await expired(key);
        return await fleet.ask(key, { callers: CALLERS, loadsUntil: 'answered' });
      });
    },
    boundOfRounds(120_000),
  );

  it(
    `${expiries} values are gone: one process loads, and 10,000 callers in 4 processes get what it has loaded`,
    async () => {
      await expectEach(expiries, { loads: 1, value: 'load 1' }, (key) =>
        fleet.ask(key, { callers: CALLERS, loadsUntil: 'asked' }),
      );
    },
    boundOfRounds(120_000),
  );

  const kills = rounds('killedLoaders');
  it.each(
    some([
      ['gone', 'load 2'],
      ['stale', 'old'],
    ] as const),
  )(
    `${kills} values are %s, and kill -9 ends the process that loads: one other loads`,
    async (kind, value) => {
      await expectEach(kills, { loads: 2, value }, async (key) => {
        if (kind === 'stale') await expired(key);
        return await fleet.ask(key, { callers: CALLERS, loadsUntil: 'asked', kills: true });
      });
    },
    boundOfRounds(120_000),
  );
});
