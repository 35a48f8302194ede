import { BOUND_MS, SMALL, useSale } from '../support/processes/sale.fixture.js';
import { some } from '../support/rounds.js';
import { startRedis } from '../support/servers/redis-server.js';
import { startSqlServer } from '../support/servers/sql-server.js';

describe('flash sale', () => {
  const { sale, saleInTime, leftoverFiles } = useSale();

  it.each(some(['sqlite', 'postgres', 'mariadb'] as const))(
    'oversells without the lock, and sells exactly the stock with it: locks and orders in %s',
    async (engine) => {
      const server = engine === 'sqlite' ? undefined : await startSqlServer(engine);
      const stores = (url = server?.adminUrl) => (url ? ['--lock', url, '--database', url] : []);
      try {
        const { code, stdout, runs } = await saleInTime(...SMALL, ...stores());

        expect(Object.keys(JSON.parse(stdout) as object)).toEqual(['buyers', 'stock', 'workers', 'runs']);
        const [without, locked] = runs();
        expect(without?.mode).toBe('unlocked');
        expect(without?.oversold).toBeGreaterThan(0);
        expect(locked).toMatchObject({ mode: 'locked', sold: 30, oversold: 0, duplicates: 0, refused: 570, errors: 0 });
        expect(Object.keys(locked ?? {})).toEqual(
          'mode sold left oversold duplicates refused errors elapsedMs p50Ms p99Ms rps'.split(' '),
        );
        expect(code).toBe(0);
        expect(await leftoverFiles()).toEqual([]);
      } finally {
        await server?.stop();
      }
    },
    BOUND_MS,
  );

  it(
    'refuses wrong credentials without showing them',
    async () => {
      const [redis, postgres] = await Promise.all([startRedis(), startSqlServer('postgres')]);
      try {
        for (const [option, url, said] of [
          ['--lock', redis.url, 'credentials'],
          ['--lock', postgres.adminUrl, 'credentials'],
          ['--database', postgres.adminUrl, 'cannot be opened'],
        ] as const) {
          const wrong = new URL(url);
          wrong.password = 'canary-secret';
          const refused = await sale(...SMALL, option, wrong.href);
          expect(refused).toMatchObject({ code: 2, stdout: '', stderr: expect.stringContaining(said) });
          expect(refused.stderr).not.toContain('canary');
        }
      } finally {
        await Promise.all([redis.stop(), postgres.stop()]);
      }
    },
    BOUND_MS,
  );

  it(
    'does not call a sale without the lock a success',
    async () => {
      const { code, stdout } = await sale('--buyers', '100', '--stock', '10', '--workers', '1', '--once', 'unlocked');

      expect(stdout).toMatch(/Without the lock: [\d,]+ items oversold/);
      expect(code).toBe(1);
    },
    BOUND_MS,
  );
});
