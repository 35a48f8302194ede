import { chmod, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { LOCKER } from '../../../support/servers/sql-accounts.js';
import { type Engine, SqlStage } from '../../../support/stages/sql.stage.js';

/** As Cloud SQL and Prisma have them: nothing stands where the host would. */
describe.each<[Engine, setting: string, url: (folder: string, port: number) => string]>([
  ['postgres', 'unix_socket_directories', (folder, port) => `@/locked?host=${folder}&port=${String(port)}`],
  ['mariadb', 'socket', (folder) => `@localhost/locked?socket=${join(folder, 'socket')}`],
])('%s: a URL with a Unix socket', (engine, setting, wayOf) => {
  it('leads to the server', async () => {
    const folder = await mkdtemp(join(tmpdir(), 'locked-'));
    // The server is run by somebody else than root.
    await chmod(folder, 0o777);
    const stage = await SqlStage.start(engine, {
      config: { [setting]: engine === 'postgres' ? folder : join(folder, 'socket') },
    });
    try {
      const url = `${engine}://${LOCKER.username}:${LOCKER.password}${wayOf(folder, stage.server.port)}`;
      const lease = await stage.locker(url).acquire('order');
      expect(await stage.tokenOf('order')).toBe(lease.token);
      await lease.release();
    } finally {
      await stage.stop();
      await rm(folder, { recursive: true });
    }
  }, 120_000);
});
