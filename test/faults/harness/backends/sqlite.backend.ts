import { mkdtemp, rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { SqliteHandle } from '../../../../lib/backends/sql/sqlite/engines/sqlite.handle.js';
import { DEFAULT_SQLITE_DRIVER, sqliteEngine } from '../../../support/clients/sqlite-engines.js';
import { IN_MEMORY } from '../../../support/servers/in-memory.js';
import { defineBackend } from './backend-kind.js';

class SqliteFixture {
  readonly path: string;

  private constructor(private readonly folder: string) {
    this.path = join(folder, 'locks.db');
  }

  static async start(): Promise<SqliteFixture> {
    return new SqliteFixture(await mkdtemp(join(IN_MEMORY, 'nestjs-locked-sqlite-')));
  }

  use<T>(work: (connection: SqliteHandle) => T): T {
    const connection = sqliteEngine(DEFAULT_SQLITE_DRIVER)(this.path);
    try {
      return work(connection);
    } finally {
      connection.close();
    }
  }

  listKeys(where: string): string[] {
    const rows = this.use((connection) => connection.prepare(`SELECT name FROM nestjs_locked WHERE ${where}`).all());
    return rows.map(([name]) => String(name));
  }

  stop(): Promise<void> {
    return rm(this.folder, { recursive: true, force: true });
  }
}

export const sqliteBackend = defineBackend<SqliteFixture>({
  name: 'sqlite',
  leaseMs: 300,
  hasProxy: false,
  start: () => SqliteFixture.start(),
  url: ({ path }) => `sqlite:${path}`,
  // Rows of expired leases and of free keys remain for a while, but they do not block the key.
  residue: (file) => file.listKeys(`expires_at > 1000 * unixepoch('subsec')`),
  disruptions: {
    F53: (file) => {
      const held = file.listKeys('expires_at > 0');
      // A worker may be writing at this moment.
      file.use((connection) => connection.exec('PRAGMA busy_timeout = 10000; UPDATE nestjs_locked SET expires_at = 0'));
      return Promise.resolve(held.length);
    },
  },
});
