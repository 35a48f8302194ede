import { LockFile } from '../../../support/fixtures/sqlite-lock-file.js';
import { IN_MEMORY } from '../../../support/servers/in-memory.js';
import { defineBackend } from './backend-kind.js';

class SqliteFixture {
  private constructor(readonly file: LockFile) {}

  static async start(): Promise<SqliteFixture> {
    return new SqliteFixture(await LockFile.create({ parentFolder: IN_MEMORY }));
  }

  stop(): Promise<void> {
    return this.file.remove();
  }
}

export const sqliteBackend = defineBackend<SqliteFixture>({
  name: 'sqlite',
  leaseMs: 300,
  hasProxy: false,
  start: () => SqliteFixture.start(),
  url: ({ file }) => `sqlite:${file.path}`,
  // Rows of expired leases and of free keys remain for a while, but they do not block the key.
  residue: ({ file }) =>
    file
      .rows(`SELECT name FROM nestjs_locked WHERE expires_at > 1000 * unixepoch('subsec')`)
      .map(([name]) => String(name)),
  disruptions: {
    F53: ({ file }) => {
      const held = file.rows('SELECT name FROM nestjs_locked WHERE expires_at > 0');
      // A worker may be writing at this moment.
      file.execute('PRAGMA busy_timeout = 10000; UPDATE nestjs_locked SET expires_at = 0');
      return Promise.resolve(held.length);
    },
  },
});
