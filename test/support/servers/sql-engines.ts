import { MARIADB } from './mariadb-definition.js';
import { POSTGRES } from './postgres-definition.js';
import type { ServerDefinition } from './server-definition.js';

export type SqlEngine = 'postgres' | 'mariadb';

export interface SqlOptions {
  /** Server settings that extend or override those of `startServer`, such as `{ max_connections: '20' }`. */
  readonly config?: Readonly<Record<string, string>>;
  /**
   * Whether to sync to disk at every commit, as in production. Without syncing, data still survives a kill of the
   * server, and a busy disk does not delay the test.
   */
  readonly syncs?: boolean;
  readonly environment?: NodeJS.ProcessEnv | undefined;
}

/** The differences between the SQL servers. */
interface Engine {
  readonly definition: ServerDefinition;
  /** Converts a setting to command-line arguments. */
  setting(name: string, value: string): string[];
  /** The setting that disables syncing to disk. */
  readonly withoutSync: Readonly<Record<string, string>>;
  /** Statements that create a user, and revoke the privileges that all users have in the database by default. */
  createUser(database: string, account: { readonly username: string; readonly password: string }): string[];
}

export const ENGINES: Readonly<Record<SqlEngine, Engine>> = {
  postgres: {
    definition: POSTGRES,
    setting: (name, value) => ['-c', `${name}=${value}`],
    withoutSync: { fsync: 'off' },
    createUser: (database, { username, password }) => [
      `REVOKE ALL ON DATABASE ${database} FROM PUBLIC`,
      `REVOKE ALL ON SCHEMA public FROM PUBLIC`,
      `CREATE ROLE ${username} LOGIN PASSWORD '${password}'`,
      `GRANT CONNECT ON DATABASE ${database} TO ${username}`,
      `GRANT USAGE ON SCHEMA public TO ${username}`,
    ],
  },
  mariadb: {
    definition: MARIADB,
    setting: (name, value) => [`--${name}=${value}`],
    withoutSync: { 'debug-no-sync': 'on' },
    createUser: (_, { username, password }) => [`CREATE USER ${username} IDENTIFIED BY '${password}'`],
  },
};

/** Returns the definition of a server of this engine with custom settings. */
export function createSqlDefinition(
  engine: SqlEngine,
  { config, syncs = false, environment }: SqlOptions = {},
): ServerDefinition {
  const { definition: kind, setting, withoutSync } = ENGINES[engine];
  const settings = Object.entries({ ...(syncs ? {} : withoutSync), ...config }).flatMap(([name, value]) =>
    setting(name, value),
  );
  // In /dev/shm, MariaDB treats its log as persistent memory, and never syncs it.
  const needsDisk = syncs && engine === 'mariadb';
  return {
    ...kind,
    environment,
    needsDisk,
    arguments: (port, folder) => [...kind.arguments(port, folder), ...settings],
  };
}
