import { SALE_TEST_TIMEOUT_MS, SMALL_SALE_ARGS, useSale } from '../support/processes/sale.fixture.js';
import { firstInQuickRun, IS_FULL_RUN } from '../support/rounds.js';
import { startRedis } from '../support/servers/redis-server.js';
import { startSqlServer } from '../support/servers/sql-server.js';

describe('flash sale', () => {
  const { sale, saleInTime, leftoverFiles } = useSale();

  it.each(firstInQuickRun(['sqlite', 'postgres', 'mariadb'] as const))(
    'oversells without the lock, and sells exactly the stock with it: locks and orders in %s',
    async (engine) => {
      const server = engine === 'sqlite' ? undefined : await startSqlServer(engine);
      const backendArgs = (url = server?.adminUrl) => (url ? ['--lock', url, '--database', url] : []);
      try {
        const { code, stdout, stderr, runs } = await saleInTime(...SMALL_SALE_ARGS, ...backendArgs());

        expect(Object.keys(JSON.parse(stdout) as object)).toEqual(['buyers', 'stock', 'workers', 'runs']);
        const [unlocked, locked] = runs();
        expect(unlocked?.mode).toBe('unlocked');
        expect(unlocked?.oversold).toBeGreaterThan(0);
        expect(locked).toMatchObject({ mode: 'locked', sold: 30, oversold: 0, duplicates: 0, refused: 570, errors: 0 });
        expect(Object.keys(locked ?? {})).toEqual(
          'mode sold pending left oversold duplicates refused errors elapsedMs p50Ms p99Ms rps'.split(' '),
        );
        expect(code).toBe(0);
        expect(stderr).not.toContain('LockWarning');
        expect(await leftoverFiles()).toEqual([]);
      } finally {
        await server?.stop();
      }
    },
    SALE_TEST_TIMEOUT_MS,
  );

  if (IS_FULL_RUN) {
    it(
      'reports wrong credentials without printing them',
      async () => {
        const [redis, postgres] = await Promise.all([startRedis(), startSqlServer('postgres')]);
        try {
          for (const [option, url, expectedText] of [
            ['--lock', redis.url, 'credentials'],
            ['--lock', postgres.adminUrl, 'credentials'],
            ['--database', postgres.adminUrl, 'Cannot open the database'],
          ] as const) {
            const wrongUrl = new URL(url);
            wrongUrl.password = 'canary-secret';
            const result = await sale(...SMALL_SALE_ARGS, option, wrongUrl.href);
            expect(result).toMatchObject({ code: 2, stdout: '', stderr: expect.stringContaining(expectedText) });
            expect(result.stderr).not.toContain('canary');
          }
        } finally {
          await Promise.all([redis.stop(), postgres.stop()]);
        }
      },
      SALE_TEST_TIMEOUT_MS,
    );

    it(
      'exits with code 1 if the only run oversells without the lock',
      async () => {
        const { code, stdout } = await sale('--buyers', '100', '--stock', '10', '--workers', '1', '--once', 'unlocked');

        expect(stdout).toMatch(/Without the lock: [\d,]+ items oversold/);
        expect(code).toBe(1);
      },
      SALE_TEST_TIMEOUT_MS,
    );
  }
});
