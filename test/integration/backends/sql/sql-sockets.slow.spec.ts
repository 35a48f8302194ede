import { chmod, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { LOCKER } from '../../../support/servers/sql-accounts.js';
import { type Engine, SqlFixture } from '../../../support/fixtures/sql.fixture.js';

/** The URL formats of Cloud SQL and Prisma, which put the socket in a query parameter instead of the host. */
describe.each<[Engine, setting: string, url: (folder: string, port: number) => string]>([
  ['postgres', 'unix_socket_directories', (folder, port) => `@/locked?host=${folder}&port=${String(port)}`],
  ['mariadb', 'socket', (folder) => `@localhost/locked?socket=${join(folder, 'socket')}`],
])('%s: a URL with a Unix socket', (engine, setting, formatAddress) => {
  it('connects to the server', async () => {
    const folder = await mkdtemp(join(tmpdir(), 'locked-'));
    // The server runs as a non-root user.
    await chmod(folder, 0o777);
    const fixture = await SqlFixture.start(engine, {
      config: { [setting]: engine === 'postgres' ? folder : join(folder, 'socket') },
    });
    try {
      const url = `${engine}://${LOCKER.username}:${LOCKER.password}${formatAddress(folder, fixture.server.port)}`;
      const lease = await fixture.locker(url).acquire('order');
      expect(await fixture.getToken('order')).toBe(lease.token);
      await lease.release();
    } finally {
      await fixture.stop();
      await rm(folder, { recursive: true });
    }
  }, 120_000);
});
