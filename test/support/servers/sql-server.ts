import { DedicatedServer } from './dedicated-server.js';
import type { PrepareContext } from './server-definition.js';
import type { ServerProgram } from './server-program.js';
import { ADMIN, DATABASE, LOCKER, sqlUrl } from './sql-accounts.js';
import { ENGINES, createSqlDefinition, type SqlEngine, type SqlOptions } from './sql-engines.js';
import { stopOnFailure } from './start-together.js';
import { withSql, type Query } from '../clients/with-sql.js';

type Prepare = (context: PrepareContext) => Promise<void>;

/** A PostgreSQL or MariaDB server dedicated to one spec. */
export class SqlServer extends DedicatedServer {
  private constructor(
    readonly engine: SqlEngine,
    server: ServerProgram,
  ) {
    super(server);
  }

  static async start(engine: SqlEngine, options?: SqlOptions): Promise<SqlServer> {
    const server = new SqlServer(engine, await DedicatedServer.launch(createSqlDefinition(engine, options)));
    await stopOnFailure([server], () => server.#createLockerUser());
    return server;
  }

  /** Starts a server whose `prepare` copies the data of another server, including its users. */
  static async startCopy(engine: SqlEngine, prepare: Prepare, options?: SqlOptions): Promise<SqlServer> {
    return new SqlServer(engine, await DedicatedServer.launch({ ...createSqlDefinition(engine, options), prepare }));
  }

  /**
   * The URL for the least-privileged user. MariaDB refuses it until `createTable` has granted a privilege in the
   * database.
   */
  get url(): string {
    return this.#url(LOCKER);
  }

  /** The URL for the administrator. */
  get adminUrl(): string {
    return this.#url(ADMIN);
  }

  /** Runs the callback as the administrator, on a temporary connection. */
  administer<T>(work: (query: Query) => Promise<T>): Promise<T> {
    return withSql(this.adminUrl, work);
  }

  /** Creates a table that the locker user may read and write, but not alter or drop. */
  async createTable(ddl: string, table: string): Promise<void> {
    await this.administer(async (query) => {
      await query(ddl);
      await query(`GRANT SELECT, INSERT, UPDATE, DELETE ON ${table} TO ${LOCKER.username}`);
    });
  }

  override async restart(data: 'kept' | 'lost'): Promise<void> {
    await super.restart(data);
    if (data === 'lost') await this.#createLockerUser();
  }

  async #createLockerUser(): Promise<void> {
    await this.administer(async (query) => {
      for (const statement of ENGINES[this.engine].createUser(DATABASE, LOCKER)) await query(statement);
    });
  }

  #url(account: typeof ADMIN | typeof LOCKER): string {
    return sqlUrl(this.engine, account, this.port);
  }
}

/** Starts a dedicated SQL server with custom settings. It can be killed and restarted. */
export function startSqlServer(engine: SqlEngine, options?: SqlOptions): Promise<SqlServer> {
  return SqlServer.start(engine, options);
}

export function startPostgres(options?: SqlOptions): Promise<SqlServer> {
  return startSqlServer('postgres', options);
}

export function startMariadb(options?: SqlOptions): Promise<SqlServer> {
  return startSqlServer('mariadb', options);
}
