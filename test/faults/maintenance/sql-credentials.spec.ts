// The rotation of credentials in docs/operations/maintenance.md.
import { DataSource } from 'typeorm';
import { typeorm } from '../../../lib/backends/typeorm/index.js';
import { Locker } from '../../../lib/core/index.js';
import { createLockTables } from '../../support/fixtures/sql.fixture.js';
import { TcpProxy } from '../../support/proxy/tcp-proxy.js';
import { DATABASE, LOCKER } from '../../support/servers/sql-accounts.js';
import { SqlServer } from '../../support/servers/sql-server.js';

const NEXT = { username: 'locker2', password: 'password-of-locker2' };

const STATEMENTS = {
  postgres: {
    addUser: [`CREATE ROLE ${NEXT.username} LOGIN PASSWORD '${NEXT.password}' IN ROLE ${LOCKER.username}`],
    disableUser: `ALTER ROLE ${LOCKER.username} NOLOGIN`,
    changePassword: `ALTER ROLE ${LOCKER.username} PASSWORD '${NEXT.password}'`,
  },
  mariadb: {
    addUser: [
      `CREATE USER ${NEXT.username} IDENTIFIED BY '${NEXT.password}'`,
      `GRANT SELECT, INSERT, UPDATE, DELETE ON nestjs_locked TO ${NEXT.username}`,
      `GRANT SELECT, INSERT, UPDATE, DELETE ON nestjs_locked_marks TO ${NEXT.username}`,
    ],
    disableUser: `ALTER USER ${LOCKER.username} ACCOUNT LOCK`,
    changePassword: `ALTER USER ${LOCKER.username} IDENTIFIED BY '${NEXT.password}'`,
  },
};

describe.each(['postgres', 'mariadb'] as const)('new credentials on %s', (engine) => {
  const { addUser, disableUser, changePassword } = STATEMENTS[engine];
  let server: SqlServer;
  let proxy: TcpProxy;
  const cleanups: (() => unknown)[] = [];

  beforeEach(async () => {
    server = await SqlServer.start(engine);
    cleanups.push(() => server.stop());
    await createLockTables(server);
    proxy = await TcpProxy.start(server.url);
    cleanups.push(() => proxy.close());
  }, 120_000);

  afterEach(async () => {
    for (const cleanup of cleanups.splice(0).reverse()) await cleanup();
  });

  async function startInstance(account: typeof NEXT): Promise<{ dataSource: DataSource; locker: Locker }> {
    const address = { host: server.host, port: Number(new URL(proxy.url).port), database: DATABASE };
    const dataSource = new DataSource({ type: engine, ...address, ...account });
    const locker = new Locker(typeorm({ dataSource }));
    cleanups.push(() => locker.close());
    await locker.ping();
    return { dataSource, locker };
  }

  function administer(...statements: readonly string[]): Promise<void> {
    return server.administer(async (query) => {
      for (const statement of statements) await query(statement);
    });
  }

  it('are not used after setOptions(), so a changed password fails the next connection', async () => {
    const { dataSource, locker } = await startInstance(LOCKER);
    await administer(changePassword);
    dataSource.setOptions({ password: NEXT.password });
    proxy.cut();
    await expect(locker.tryAcquire('order')).rejects.toMatchObject({
      code: 'LOCK_BACKEND',
      message: expect.stringMatching(/password|credentials/),
    });
  });

  it('are rolled out with a second user, while both users exclude each other', async () => {
    const { locker: old } = await startInstance(LOCKER);
    const held = await old.acquire('order');
    await administer(...addUser);
    const { locker: next } = await startInstance(NEXT);
    proxy.cut();
    expect(await next.tryAcquire('order')).toBeUndefined();

    const waiting = next.acquire('order', { wait: '20s' });
    expect(await held.release()).toEqual({ released: true });
    const lease = await waiting;
    expect(lease.token).toBeGreaterThan(held.token);

    await old.close();
    await administer(disableUser);
    proxy.cut();
    expect(await lease.release()).toEqual({ released: true });
    expect(await next.once('seed', () => 'done')).toBe('done');
  });
});
