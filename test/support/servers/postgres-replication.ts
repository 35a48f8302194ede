import { existsSync } from 'node:fs';
import { realpath, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { pollUntil } from '../timing/poll-until.js';
import { dataFolder } from './postgres-definition.js';
import type { PrepareContext } from './server-definition.js';
import { ADMIN } from './sql-accounts.js';
import { type ReplicationOptions, type ReplicationParts, SqlReplication, startProxies } from './sql-replication.js';
import { SqlServer } from './sql-server.js';
import { stopOnFailure } from './start-together.js';

const REPLICATION_CONFIG = {
  // An old primary needs the log from its shutdown onwards.
  wal_keep_size: '128MB',
  wal_retrieve_retry_interval: '100ms',
};

/** A PostgreSQL primary with a streaming standby. A switchover restarts the old primary, which ends its sessions. */
export class PostgresReplication extends SqlReplication {
  private constructor(
    parts: ReplicationParts,
    private readonly isSynchronous: boolean,
  ) {
    super(parts);
  }

  static async start({ isSynchronous = false, ...options }: ReplicationOptions = {}): Promise<PostgresReplication> {
    const serverOptions = { ...options, config: { ...REPLICATION_CONFIG, ...options.config } };
    const primary = await SqlServer.start('postgres', serverOptions);
    const standby = await stopOnFailure([primary], () =>
      SqlServer.startCopy('postgres', (context) => copyData(primary, context), serverOptions),
    );
    const proxies = await stopOnFailure([primary, standby], () => startProxies(primary));
    const replication = new PostgresReplication({ primary, standby, ...proxies }, isSynchronous);
    await stopOnFailure([replication], () => replication.#connectServers());
    return replication;
  }

  async untilCaughtUp(): Promise<void> {
    const position = await selectValue(this.primary, 'pg_current_wal_flush_lsn()');
    await untilTrue(this.standby, `pg_last_wal_replay_lsn() >= '${position}'`);
  }

  protected async handOver(oldPrimary: SqlServer, newPrimary: SqlServer): Promise<void> {
    const data = await selectValue(oldPrimary, `current_setting('data_directory')`);
    // A fast shutdown waits until the standby has received the whole log.
    await oldPrimary.shutDown('SIGINT');
    await writeFile(join(data, 'standby.signal'), '');
    await newPrimary.administer((query) => query('SELECT pg_promote()'));
  }

  protected async startStandby(): Promise<void> {
    await this.standby.restart('kept');
    await this.#untilStreaming();
  }

  /** Gives both servers the settings of both roles. Each ignores those of the other role. */
  async #connectServers(): Promise<void> {
    const source = `host=127.0.0.1 port=${this.linkPort} user=${ADMIN.username} password=${ADMIN.password}`;
    for (const server of [this.primary, this.standby]) {
      await server.administer(async (query) => {
        await query(`ALTER SYSTEM SET primary_conninfo = '${source}'`);
        if (this.isSynchronous) await query(`ALTER SYSTEM SET synchronous_standby_names = '*'`);
        await query('SELECT pg_reload_conf()');
      });
    }
    await this.#untilStreaming();
  }

  #untilStreaming(): Promise<void> {
    const mode = this.isSynchronous ? 'sync' : 'async';
    return untilTrue(
      this.primary,
      `EXISTS (SELECT FROM pg_stat_replication WHERE state = 'streaming' AND sync_state = '${mode}')`,
    );
  }
}

async function copyData(primary: SqlServer, { program, folder, run }: PrepareContext): Promise<void> {
  const data = dataFolder(folder);
  if (existsSync(data)) return;
  const options = ['--pgdata', data, '--dbname', primary.adminUrl, '--checkpoint=fast', '--no-sync'];
  // The PATH may hold links to only some of PostgreSQL's programs.
  await run(join(dirname(await realpath(program)), 'pg_basebackup'), options);
  await writeFile(join(data, 'standby.signal'), '');
}

async function selectValue(server: SqlServer, expression: string): Promise<string> {
  const [row] = await server.administer((query) => query(`SELECT (${expression})::text AS value`));
  return String(row?.['value']);
}

function untilTrue(server: SqlServer, condition: string): Promise<void> {
  return pollUntil(condition, async () => (await selectValue(server, condition)) === 'true');
}
