import type { SqlEngine } from '../../../test/support/servers/sql-engines.js';
import type { Database, DatabaseSettings } from './database.types.js';
import { openMariadb } from './mariadb.js';
import { openPostgres } from './postgres.js';

export function detectEngine(url: string): SqlEngine {
  return url.startsWith('postgres:') ? 'postgres' : 'mariadb';
}

export function openDatabase(settings: DatabaseSettings): Promise<Database> {
  return detectEngine(settings.url) === 'postgres' ? openPostgres(settings) : openMariadb(settings);
}
