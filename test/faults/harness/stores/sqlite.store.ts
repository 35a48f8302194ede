import { LockFile } from '../../../support/stages/sqlite.lock-file.js';
import { IN_MEMORY } from '../../../support/servers/in-memory.js';
import { defineStore } from './store-kind.js';

class SqliteStage {
  private constructor(readonly file: LockFile) {}

  static async start(): Promise<SqliteStage> {
    return new SqliteStage(await LockFile.make({ within: IN_MEMORY }));
  }

  stop(): Promise<void> {
    return this.file.remove();
  }
}

export const sqliteStore = defineStore<SqliteStage>({
  name: 'sqlite',
  leaseMs: 300,
  hasWire: false,
  start: () => SqliteStage.start(),
  url: ({ file }) => `sqlite:${file.path}`,
  // Rows of leases that have ended stay for a while, as those of free keys do: they keep nobody from a key.
  residue: ({ file }) =>
    file
      .rows(`SELECT name FROM nestjs_locked WHERE expires_at > 1000 * unixepoch('subsec')`)
      .map(([name]) => String(name)),
  troubles: {
    F53: ({ file }) => {
      const held = file.rows('SELECT name FROM nestjs_locked WHERE expires_at > 0');
      file.execute('UPDATE nestjs_locked SET expires_at = 0');
      return Promise.resolve(held.length);
    },
  },
});
