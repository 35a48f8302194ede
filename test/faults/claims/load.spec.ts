import { randomUUID } from 'node:crypto';
import { loadBackend } from '../../../lib/backends/backend.loader.js';
import { type ClaimOptions, Locker } from '../../../lib/core/index.js';
import { Lockers } from '../../support/cli/lockers.js';
import { latency } from '../../support/proxy/latency.toxic.js';
import { TcpProxy } from '../../support/proxy/tcp-proxy.js';
import { firstInQuickRun, IS_FULL_RUN } from '../../support/rounds.js';
import { DEDICATED_BACKENDS, type DedicatedBackend } from '../../support/security/dedicated-backends.js';
import { interceptMarks } from './intercept-marks.js';

const ANN = { owner: 'ann', ttl: '10m' } as const;
const SCALES = firstInQuickRun([1, 10]);
const range = (length: number): number[] => Array.from({ length }, (_, i) => i);

describe.each(['redis', 'postgres', ...(IS_FULL_RUN ? (['mariadb'] as const) : [])] as const)('on %s', (name) => {
  let server: DedicatedBackend;

  beforeAll(async () => void (server = await DEDICATED_BACKENDS[name]()), 120_000);
  afterAll(() => server.stop());

  describe.each(SCALES.map((scale) => 150 * scale))('%i simultaneous calls of one owner', (count) => {
    const cases: [string, number, (i: number) => Partial<ClaimOptions>][] = [
      ['in one Locker', 1, () => ({})],
      ['in three Lockers', 3, () => ({})],
    ];
    // In a pool, one call's first read can follow another's write. It is then a later renewal, which may be shorter.
    if (name === 'redis') cases.push(['each with a longer `ttl`', 1, (i) => ({ ttl: 600_000 + i * 1_000 })]);

    it.each(cases)(
      'all succeed with at most two writes each, %s',
      async (_, lockerCount, getOptions) => {
        let writeCount = 0;
        const open = async (): Promise<Locker> => {
          const backend = interceptMarks(await loadBackend(server.url), (marks) => ({
            replace(...change) {
              writeCount++;
              return marks.replace(...change);
            },
          }));
          return new Locker(backend, { heartbeat: false });
        };
        const lockers = await Promise.all(range(lockerCount).map(open));
        try {
          const key = randomUUID();
          await Promise.all(lockers.map((locker) => locker.getClaim(key)));
          const calls = range(count).map((i) => lockers[i % lockerCount]!.claim(key, { ...ANN, ...getOptions(i) }));
          const outcomes = await Promise.allSettled(calls);
          expect(outcomes.filter(({ status }) => status === 'rejected').slice(0, 1)).toEqual([]);
          expect(writeCount).toBeLessThanOrEqual(2 * count);
          const stored = (await lockers[0]!.getClaim(key))!;
          const claims = (await Promise.all(calls)).flatMap((result) => (result.claimed ? [result.claim] : []));
          expect(claims.map(({ token }) => token)).toEqual(Array(count).fill(stored.token));
          expect(claims.filter(({ expiresAt }) => expiresAt > stored.expiresAt)).toEqual([]);
        } finally {
          await Promise.all(lockers.map((locker) => locker.close()));
        }
      },
      120_000,
    );
  });

  if (IS_FULL_RUN) {
    it('500 simultaneous claims have not expired when they return, at a round trip of 20 ms', async () => {
      const proxy = await TcpProxy.start(server.url);
      const lockers = new Lockers();
      try {
        const locker = await lockers.open(proxy.url);
        await locker.getClaim('connect');
        proxy.add(latency({ latencyMs: 10 }));
        const isValid = async (): Promise<boolean> => {
          const result = await locker.claim(randomUUID(), { owner: 'ann', ttl: '3s' });
          return result.claimed && result.claim.expiresAt > new Date();
        };
        expect((await Promise.all(range(500).map(isValid))).filter(Boolean).length).toBe(500);
      } finally {
        await lockers.stop();
        await proxy.close();
      }
    }, 120_000);
  }

  if (name === 'redis') return;

  describe.each(SCALES.map((scale) => 12 * scale))('%i users who page through lists of 50 claims', (userCount) => {
    const keys = range(50).map((i) => `row:${i}`);

    it.each<[string, (locker: Locker) => Promise<unknown>]>([
      ['getClaims()', (locker) => locker.getClaims(keys)],
      ['getClaim()', (locker) => Promise.all(keys.map((key) => locker.getClaim(key)))],
    ])(
      'with %s do not make locks or other claims fail, at a round trip of 2 ms',
      async (_, readPage) => {
        const proxy = await TcpProxy.start(server.url);
        proxy.add(latency({ latencyMs: 1 }));
        const lockers = new Lockers();
        try {
          const locker = await lockers.open(proxy.url);
          await Promise.all([locker.using('warm-up', () => undefined), readPage(locker)]);
          let isPaging = true;
          const users = range(userCount).map(async () => {
            for (let page = 0; isPaging && page < 1_000; page++) await readPage(locker);
          });
          const lock = async (): Promise<void> => {
            for (const i of range(5)) await locker.using(`free:${i}`, () => undefined);
            expect(await locker.claim('edited', ANN)).toMatchObject({ claimed: true });
          };
          const outcomes = await Promise.allSettled([lock().finally(() => (isPaging = false)), ...users]);
          expect(outcomes.filter(({ status }) => status === 'rejected').slice(0, 1)).toEqual([]);
        } finally {
          await lockers.stop();
          await proxy.close();
        }
      },
      120_000,
    );
  });
});
