import { firstInQuickRun } from '../../support/rounds.js';
import { startPostgres } from '../../support/servers/sql-server.js';
import { type Server, startServer } from '../../support/servers/start-server.js';
import { runFleet } from './run-fleet.js';

const SERVERS = [
  { name: 'Redis', start: (): Promise<Server> => startServer('redis') },
  {
    name: 'PostgreSQL',
    start: async (): Promise<Server> => {
      const server = await startPostgres({ config: { max_connections: '800' } });
      return { url: server.adminUrl, stop: () => server.stop() };
    },
  },
];

it.each(firstInQuickRun(SERVERS))(
  '200 Lockers on $name keep their leases, and list() names them with at most three reads each',
  async ({ start }) => {
    const server = await start();
    try {
      const { reads, ...result } = await runFleet('ownKeys', server.url, 200);
      expect(result).toEqual({ lost: 0, listed: 200, gaps: [] });
      expect(reads).toBeLessThanOrEqual(3 * 200);
    } finally {
      await server.stop();
    }
  },
  180_000,
);
