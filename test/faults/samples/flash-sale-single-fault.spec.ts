import { SALE_TEST_TIMEOUT_MS, SMALL_SALE_ARGS, useSale } from '../../support/processes/sale.fixture.js';
import { firstInQuickRun } from '../../support/rounds.js';
import { startRedis } from '../../support/servers/redis-server.js';
import { startSqlServer } from '../../support/servers/sql-server.js';
import { ZookeeperServer } from '../../support/servers/zookeeper-server.js';

/** A sale with enough stock for every worker to sell some items. */
const LARGER_SALE_ARGS = ['--buyers', '300', '--stock', '120', '--workers', '2', '--json'];

/** Starts each lock backend, and returns the sale's arguments for it. */
const LOCK_BACKENDS = {
  sqlite: () => Promise.resolve({ args: [], stop: () => Promise.resolve() }),
  redis: async () => {
    const server = await startRedis();
    return { args: ['--lock', server.url], stop: () => server.stop() };
  },
  zookeeper: async () => {
    const server = await ZookeeperServer.start();
    return { args: ['--lock', `${server.url}/shop?session=1s`], stop: () => server.stop() };
  },
};

describe('flash sale with one fault', () => {
  const { sale, saleInTime } = useSale();

  it.each(firstInQuickRun(['redis', 'sqlite', 'zookeeper'] as const))(
    'sells exactly the stock when a worker is killed during the sale: locks in %s',
    async (name) => {
      const backend = await LOCK_BACKENDS[name]();
      try {
        const { code, runs } = await sale(...SMALL_SALE_ARGS, '--once', 'locked', '--kill', ...backend.args);

        expect(runs()).toEqual([expect.objectContaining({ mode: 'locked', sold: 30, oversold: 0, duplicates: 0 })]);
        expect(code).toBe(0);
      } finally {
        await backend.stop();
      }
    },
    SALE_TEST_TIMEOUT_MS,
  );

  it.each(firstInQuickRun(['sqlite', 'postgres', 'mariadb'] as const))(
    'oversells after a worker pauses beyond its lease, unless fencing rejects the stale write: orders in %s',
    async (engine) => {
      const server = engine === 'sqlite' ? undefined : await startSqlServer(engine);
      try {
        const { adminUrl } = server ?? {};
        const { code, runs } = await saleInTime(
          ...LARGER_SALE_ARGS,
          '--pause',
          ...(adminUrl ? ['--database', adminUrl] : []),
        );

        const [unguarded, locked] = runs();
        expect(unguarded).toMatchObject({ mode: 'unguarded', staleWrites: ['written'] });
        expect(unguarded?.oversold).toBeGreaterThan(0);
        expect(locked).toMatchObject({
          mode: 'locked',
          staleWrites: ['refused'],
          sold: 120,
          oversold: 0,
          duplicates: 0,
        });
        expect(code).toBe(0);
      } finally {
        await server?.stop();
      }
    },
    SALE_TEST_TIMEOUT_MS,
  );
});
