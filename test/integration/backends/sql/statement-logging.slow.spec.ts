import { lockTableDdl, markTableDdl } from '../../../../lib/backends/typeorm/index.js';
import { openLockTable } from '../../../support/fixtures/sql.fixture.js';
import { startMariadb } from '../../../support/servers/sql-server.js';

describe('a server with statement-based replication', () => {
  it('logs no purge that can delete other rows on a replica', async () => {
    const server = await startMariadb({ config: { 'log-bin': 'bin', 'binlog-format': 'STATEMENT', 'server-id': '1' } });
    try {
      await server.createTable(lockTableDdl('mariadb'), 'nestjs_locked');
      await server.createTable(markTableDdl('mariadb'), 'nestjs_locked_marks');
      const table = await openLockTable(server.url);
      try {
        await table.marks.replace('used', undefined, 'text');
        await table.purge('');
        await table.marks.purge('');
      } finally {
        await table.close();
      }

      const events = await server.administer((query) => query('SHOW BINLOG EVENTS'));
      const purges = events.map((event) => String(event['Info'])).filter((text) => text.includes('; DELETE '));
      expect(purges).toHaveLength(2);
      expect(purges.filter((text) => /SKIP LOCKED|LIMIT/.test(text))).toEqual([]);
    } finally {
      await server.stop();
    }
  }, 60_000);
});
