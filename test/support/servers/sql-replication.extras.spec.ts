import { withSql } from '../clients/with-sql.js';
import { pollUntil } from '../timing/poll-until.js';
import { MariadbReplication } from './mariadb-replication.js';
import { PostgresReplication } from './postgres-replication.js';
import type { SqlReplication } from './sql-replication.js';

const insert = (url: string, id: number) => withSql(url, (query) => query(`INSERT INTO notes VALUES (${id})`));
const readNotes = (url: string) => withSql(url, (query) => query('SELECT id FROM notes ORDER BY id'));

describe.each([
  {
    engine: 'postgres',
    Replication: PostgresReplication,
    selectWaiting: `SELECT 1 FROM pg_stat_activity WHERE wait_event = 'SyncRep'`,
  },
  {
    engine: 'mariadb',
    Replication: MariadbReplication,
    selectWaiting: `SELECT 1 FROM information_schema.processlist WHERE state LIKE '%semi-sync ACK%'`,
  },
])('replication of $engine', ({ Replication, selectWaiting }) => {
  let servers: SqlReplication;

  async function start(isSynchronous: boolean): Promise<void> {
    servers = await Replication.start({ isSynchronous });
    await servers.primary.createTable('CREATE TABLE notes (id int PRIMARY KEY)', 'notes');
    await servers.untilCaughtUp();
  }

  afterEach(() => servers.stop());

  it.each([false, true])('switches over and back without losing a row (synchronous: %s)', async (isSynchronous) => {
    await start(isSynchronous);
    await insert(servers.url, 1);

    await servers.switchRoles();
    await expect(insert(servers.url, 2)).rejects.toThrow(/read-only/);
    servers.routeToPrimary();
    await insert(servers.url, 3);
    await servers.switchOver();
    await insert(servers.url, 4);

    await servers.untilCaughtUp();
    expect(await readNotes(servers.standby.url)).toEqual([{ id: 1 }, { id: 3 }, { id: 4 }]);
  });

  it('holds a commit while the synchronous standby is stalled', async () => {
    await start(true);
    servers.stallStandby();

    const inserted = insert(servers.url, 1);
    await pollUntil('the commit waits', async () => {
      const waiting = await servers.primary.administer((query) => query(selectWaiting));
      return waiting.length === 1;
    });
    expect(await readNotes(servers.standby.url)).toEqual([]);

    await servers.resumeStandby();
    await inserted;
    await servers.untilCaughtUp();
    expect(await readNotes(servers.standby.url)).toEqual([{ id: 1 }]);
  });
});
