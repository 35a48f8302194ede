import { jest } from '@jest/globals';
import { Pool } from 'pg';
import { mysql } from '../../../lib/backends/sql/mysql/index.js';
import { postgres } from '../../../lib/backends/sql/postgres/index.js';
import { Locker } from '../../../lib/core/index.js';
import { systemClock } from '../../../lib/core/time/clock.js';
import { TcpProxy } from '../../support/proxy/tcp-proxy.js';
import { startMariadb, startPostgres } from '../../support/servers/sql-server.js';
import { pollUntil } from '../../support/timing/poll-until.js';
import { SqlAccount } from './sql.account.js';
import { typeormAt } from '../../support/clients/typeorm-at.js';

/** Allows two calls per 200 ms, and a few before the first failure. A slow machine only lowers the rate. */
const MAX_CALLS_PER_SECOND = 15;

/** Lets 30 operations arrive one after the other, and retry until they fail. */
async function failOperations(locker: Locker): Promise<void> {
  const failures: Promise<unknown>[] = [];
  for (let i = 0; i < 30; i++) {
    failures.push(locker.ping().catch((error: unknown) => error));
    await new Promise((resolve) => setImmediate(resolve));
  }
  for (const failure of await Promise.all(failures)) expect(failure).toMatchObject({ code: 'LOCK_BACKEND' });
}

it('calls `credentials` only a few times a second while MariaDB is dead, and then uses the new password', async () => {
  const server = await startMariadb();
  const account = await SqlAccount.create(server.adminUrl);
  const clients = [mysql, typeormAt].flatMap((createBackend) =>
    [true, false].map((wasConnected) => {
      const credentials = jest.fn(() => account.login);
      return { wasConnected, credentials, locker: new Locker(createBackend({ url: account.url, credentials })) };
    }),
  );

  try {
    for (const { locker } of clients.filter(({ wasConnected }) => wasConnected)) await locker.ping();
    await server.kill();

    const start = performance.now();
    await Promise.all(clients.map(({ locker }) => failOperations(locker)));
    const seconds = (performance.now() - start) / 1_000;
    const rates = clients.map(({ credentials }) => credentials.mock.calls.length / seconds);
    expect(rates.filter((rate) => rate > MAX_CALLS_PER_SECOND)).toEqual([]);

    await server.restart('kept');
    await account.rotate();
    for (const { locker } of clients) await locker.ping();
  } finally {
    await Promise.all(clients.map(({ locker }) => locker.close()));
    await server.stop();
  }
}, 300_000);

it('does not fail an operation whose reused login was revoked during the outage', async () => {
  const server = await startMariadb();
  const account = await SqlAccount.create(server.adminUrl);
  const proxy = await TcpProxy.start(account.url);
  const credentials = jest.fn(() => account.login);
  const backend = mysql({ url: proxy.url, credentials });

  try {
    await backend.ping();
    // While the clock stands still, neither the login nor the operation expires.
    jest.spyOn(systemClock, 'mono').mockReturnValue(systemClock.mono());
    credentials.mockClear();
    proxy.refuse();
    proxy.cut();

    const recover = async (): Promise<void> => {
      await pollUntil('the backend has the old login', () => Promise.resolve(credentials.mock.calls.length > 0));
      await account.rotate();
      await proxy.heal();
    };
    await Promise.all([backend.ping(), recover()]);
    expect(credentials).toHaveLastReturnedWith(account.login);
  } finally {
    jest.restoreAllMocks();
    await backend.close?.();
    await proxy.close();
    await server.stop();
  }
}, 300_000);

it('does not call the `password` function while PostgreSQL is dead', async () => {
  const server = await startPostgres();
  const account = await SqlAccount.create(server.adminUrl);
  const password = jest.fn(() => account.login.password);
  const pool = new Pool({ ...account.address, user: account.login.username, password });
  const locker = new Locker(postgres({ pool }));

  try {
    await locker.ping();
    await server.kill();
    password.mockClear();

    await failOperations(locker);
    expect(password).not.toHaveBeenCalled();
  } finally {
    await locker.close();
    await server.stop();
  }
}, 300_000);
