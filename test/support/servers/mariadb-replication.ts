import { pollUntil } from '../timing/poll-until.js';
import { ADMIN } from './sql-accounts.js';
import { type ReplicationOptions, type ReplicationParts, SqlReplication, startProxies } from './sql-replication.js';
import { SqlServer } from './sql-server.js';
import { stopOnFailure } from './start-together.js';

const REPLICATION_CONFIG = {
  'log-bin': 'binlog',
  'relay-log': 'relay',
  'log-slave-updates': 'on',
  // After this many milliseconds, a semi-synchronous primary would stop waiting for its replica.
  'rpl-semi-sync-master-timeout': '3600000',
};

/**
 * A MariaDB primary with a replica, which is semi-synchronous with `isSynchronous`. A switchover only sets `read_only`
 * on the old primary, so its sessions stay open. The administrator is exempt from `read_only`.
 */
export class MariadbReplication extends SqlReplication {
  private constructor(
    parts: ReplicationParts,
    private readonly isSynchronous: boolean,
  ) {
    super(parts);
  }

  static async start({ isSynchronous = false, ...options }: ReplicationOptions = {}): Promise<MariadbReplication> {
    const startWithId = (id: string): Promise<SqlServer> =>
      SqlServer.start('mariadb', { ...options, config: { ...REPLICATION_CONFIG, 'server-id': id, ...options.config } });
    const primary = await startWithId('1');
    const standby = await stopOnFailure([primary], () => startWithId('2'));
    const proxies = await stopOnFailure([primary, standby], () => startProxies(primary));
    const replication = new MariadbReplication({ primary, standby, ...proxies }, isSynchronous);
    await stopOnFailure([replication], async () => {
      // Both servers have created the same users, so there is nothing to replicate yet.
      await execute(primary, 'RESET MASTER');
      await execute(standby, 'RESET MASTER', 'SET GLOBAL read_only = ON');
      await replication.startStandby();
    });
    return replication;
  }

  async untilCaughtUp(): Promise<void> {
    const [written] = await this.primary.administer((query) => query('SELECT @@gtid_binlog_pos AS position'));
    await pollUntil('the replica has caught up', async () => {
      const [waited] = await this.standby.administer((query) =>
        query('SELECT MASTER_GTID_WAIT(?, 1) AS result', [written?.['position']]),
      );
      return waited?.['result'] === 0;
    });
  }

  protected async handOver(oldPrimary: SqlServer, newPrimary: SqlServer): Promise<void> {
    await execute(oldPrimary, 'SET GLOBAL read_only = ON');
    await this.untilCaughtUp();
    await execute(newPrimary, 'STOP SLAVE', 'RESET SLAVE ALL');
  }

  protected async startStandby(): Promise<void> {
    const semiSync = this.isSynchronous ? 'ON' : 'OFF';
    await execute(this.primary, `SET GLOBAL rpl_semi_sync_master_enabled = ${semiSync}`);
    await execute(
      this.standby,
      'SET GLOBAL rpl_semi_sync_master_enabled = OFF',
      `SET GLOBAL rpl_semi_sync_slave_enabled = ${semiSync}`,
      'SET GLOBAL gtid_slave_pos = @@gtid_binlog_pos',
      `CHANGE MASTER TO master_host = '127.0.0.1', master_port = ${this.linkPort}, master_use_gtid = slave_pos,
        master_user = '${ADMIN.username}', master_password = '${ADMIN.password}'`,
      'START SLAVE',
    );
    await pollUntil('the replica follows the primary', async () => {
      const [status] = await this.standby.administer((query) => query('SHOW SLAVE STATUS'));
      return status?.['Slave_IO_State'] === 'Waiting for master to send event';
    });
    await execute(this.primary, 'SET GLOBAL read_only = OFF');
  }
}

function execute(server: SqlServer, ...statements: string[]): Promise<void> {
  return server.administer(async (query) => {
    for (const statement of statements) await query(statement);
  });
}
