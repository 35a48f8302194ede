import { BOUND_MS, SMALL, useSale } from '../../support/processes/sale.fixture.js';
import { some } from '../../support/rounds.js';
import { startRedis } from '../../support/servers/redis-server.js';
import { startSqlServer } from '../../support/servers/sql-server.js';
import { ZookeeperServer } from '../../support/servers/zookeeper-server.js';

/** Enough for every worker to sell some. */
const SOME_EACH = ['--buyers', '300', '--stock', '120', '--workers', '2', '--json'];

/** As options of the sale. */
const LOCK_STORES = {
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

  it.each(some(['redis', 'sqlite', 'zookeeper'] as const))(
    'keeps the books when a worker is killed in mid-sale: locks in %s',
    async (name) => {
      const store = await LOCK_STORES[name]();
      try {
        const { code, runs } = await sale(...SMALL, '--once', 'locked', '--kill', ...store.args);

        expect(runs()).toEqual([expect.objectContaining({ mode: 'locked', sold: 30, oversold: 0, duplicates: 0 })]);
        expect(code).toBe(0);
      } finally {
        await store.stop();
      }
    },
    BOUND_MS,
  );

  it.each(some(['sqlite', 'postgres', 'mariadb'] as const))(
    'a worker that was stopped beyond its lease oversells without the guard, and is refused with it: orders in %s',
    async (engine) => {
      const server = engine === 'sqlite' ? undefined : await startSqlServer(engine);
      try {
        const { adminUrl } = server ?? {};
        const { code, runs } = await saleInTime(...SOME_EACH, '--pause', ...(adminUrl ? ['--database', adminUrl] : []));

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
    BOUND_MS,
  );
});
