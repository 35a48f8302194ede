import { randomUUID } from 'node:crypto';
import { jest } from '@jest/globals';
import { createPool, type ResultSetHeader } from 'mysql2/promise';
import { Pool } from 'pg';
import { type FenceExecutor, fenceTableDdl, type guard as Guard } from '../../../lib/fencing/index.js';
import { captureWarnings } from '../../support/capture-warnings.js';
import { ENGINES } from '../../support/fencing/bank.fixture.js';
import { createLocker } from '../../support/fencing/leases.fixture.js';
import { startMysql } from '../../support/servers/mysql-server.js';
import { type Server, startServer } from '../../support/servers/start-server.js';

interface Client {
  readonly onPool: FenceExecutor;
  readonly onConnection: FenceExecutor;
  /** Runs a statement on the connection of `onConnection`. */
  readonly control: (sql: string) => Promise<unknown>;
  readonly close: () => Promise<void>;
}

async function openPg(url: string): Promise<Client> {
  const pool = new Pool({ connectionString: url });
  const connection = await pool.connect();
  return {
    onPool: async (sql, params) => (await pool.query(sql, params)).rowCount,
    onConnection: async (sql, params) => (await connection.query(sql, params)).rowCount,
    control: (sql) => connection.query(sql),
    close: () => (connection.release(), pool.end()),
  };
}

/** `execute` sends prepared statements, as Prisma does. */
async function openMysql2(url: string, method: 'query' | 'execute'): Promise<Client> {
  const pool = createPool(url);
  const connection = await pool.getConnection();
  return {
    onPool: async (sql, params) => (await pool[method as 'query']<ResultSetHeader>(sql, params))[0].affectedRows,
    onConnection: async (sql, params) =>
      (await connection[method as 'query']<ResultSetHeader>(sql, params))[0].affectedRows,
    control: (sql) => connection.query(sql),
    close: () => (connection.release(), pool.end()),
  };
}

type Clients = readonly (readonly [name: string, open: (url: string) => Promise<Client>])[];

const OUTSIDE = /guard\(\) ran outside a transaction/;

const PG: Clients = [['pg', openPg]];
const MYSQL2: Clients = [
  ['mysql2 query()', (url: string) => openMysql2(url, 'query')],
  ['mysql2 execute()', (url: string) => openMysql2(url, 'execute')],
];

describe.each(ENGINES)('guard() on %s', (engine) => {
  const warnings = captureWarnings();
  afterEach(() => jest.restoreAllMocks());
  let server: Server;

  beforeAll(async () => {
    server = await (engine === 'mysql' ? startMysql() : startServer(engine));
  }, 600_000);
  afterAll(() => server.stop());

  describe.each(engine === 'postgres' ? PG : MYSQL2)('with %s', (_, open) => {
    const table = `fences_${randomUUID().replaceAll('-', '')}`;
    const options = { engine, table };
    let client: Client;
    let storeKey: string;
    let guard: typeof Guard;
    const token = (value: bigint) => ({ storeKey, backend: 'redis', token: value });

    const check = (execute: FenceExecutor) => guard(token(5n), execute, options);

    beforeAll(async () => {
      client = await open(server.url);
      await client.control(fenceTableDdl(engine, table));
    });
    beforeEach(async () => {
      storeKey = randomUUID();
      // A new copy of the module has not warned about any call site yet.
      jest.resetModules();
      ({ guard } = await import('../../../lib/fencing/guard.js'));
    });
    afterEach(() => client.control('ROLLBACK'));
    afterAll(async () => {
      await client.control(`DROP TABLE ${table}`);
      await client.close();
    });

    it('throws if the connection has no transaction, and still checks the token', async () => {
      await expect(check(client.onConnection)).rejects.toThrow(OUTSIDE);
      await expect(guard(token(4n), client.onConnection, options)).rejects.toMatchObject({ code: 'LOCK_STALE_TOKEN' });
    });

    it('warns once per call site instead, if the Locker of a lease allows that', async () => {
      const lease = await createLocker({ strict: { allow: ['fencing-guard-outside-transaction'] } }).acquire(storeKey);
      for (let i = 0; i < 2; i++) await guard(lease, client.onConnection, options);
      expect(warnings).toEqual([expect.stringMatching(/outside a transaction.*outside-transaction\.slow\.spec\.ts/)]);
      await guard(lease, client.onConnection, options);
      expect(warnings).toHaveLength(2);
    });

    it('throws if the check runs on the pool while the transaction is on another connection', async () => {
      await client.control('BEGIN');
      await expect(check(client.onPool)).rejects.toThrow(OUTSIDE);
    });

    it('does not warn in a transaction or a savepoint, and leaves the transaction open', async () => {
      await client.control('BEGIN');
      await check(client.onConnection);
      await client.control('SAVEPOINT inner_work');
      await guard([token(6n), { ...token(6n), storeKey: 'other' }], client.onConnection, {
        ...options,
        tick: new Date(),
      });
      await client.control('RELEASE SAVEPOINT inner_work');
      await client.control('ROLLBACK');
      // The rollback has removed the higher token.
      await client.control('BEGIN');
      await guard(token(4n), client.onConnection, options);
      expect(warnings).toEqual([]);
    });

    it('throws in production too', async () => {
      jest.replaceProperty(process, 'env', { ...process.env, NODE_ENV: 'production' });
      await expect(check(client.onConnection)).rejects.toThrow(OUTSIDE);
    });

    it('reports a lost connection as an error, without a warning', async () => {
      const error = new Error('The connection is closed.');
      const execute = jest.fn(client.onConnection).mockResolvedValueOnce(1).mockRejectedValue(error);
      await expect(check(execute)).rejects.toBe(error);
      expect(warnings).toEqual([]);
    });

    if (engine === 'postgres') return;

    it('does not warn if autocommit is off, so that the check starts the transaction', async () => {
      await client.control('SET autocommit = 0');
      try {
        await check(client.onConnection);
      } finally {
        await client.control('SET autocommit = 1');
      }
      expect(warnings).toEqual([]);
    });

    it('also works if `engine` names the other of MySQL and MariaDB', async () => {
      await client.control('BEGIN');
      await guard(token(5n), client.onConnection, { table, engine: engine === 'mysql' ? 'mariadb' : 'mysql' });
      expect(warnings).toEqual([]);
    });
  });
});
