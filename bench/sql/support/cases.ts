import type { SqlEngine } from '../../../test/support/servers/sql-engines.js';

export const ENGINE_NAMES: Readonly<Record<SqlEngine, string>> = { postgres: 'PostgreSQL', mariadb: 'MariaDB' };
export const SESSION_LOCKS: Readonly<Record<SqlEngine, string>> = {
  postgres: 'pg_advisory_lock',
  mariadb: 'GET_LOCK',
};
