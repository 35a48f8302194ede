import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { AcquireRequest, Hold, LockBackend } from '../../../lib/core/contract/backend.js';
import { isBusy } from '../../../lib/core/contract/backend.js';
import type { LockTable } from '../../../lib/backends/sql/table/lock-table.js';
import { SqlBackend } from '../../../lib/backends/sql/sql.backend.js';
import { SqliteDialect } from '../../../lib/backends/sql/sqlite/sqlite.dialect.js';
import type { SqliteHandle, SqliteValue } from '../../../lib/backends/sql/sqlite/engines/sqlite.handle.js';
import { DEFAULT_SQLITE_DRIVER, type SqliteEngineName, sqliteEngine } from '../clients/sqlite-engines.js';

interface Wish {
  readonly engine?: SqliteEngineName;
  /** The folder for its own folder. */
  readonly within?: string;
}

/** For `openStore`: each opens the file by another engine. */
const SCHEMES = { 'better-sqlite3': 'sqlite', libsql: 'libsql', 'node:sqlite': 'node-sqlite' };

/** A lock file in a folder of its own, and a look behind the backend's back. */
export class LockFile {
  readonly path: string;
  readonly #opened: LockBackend[] = [];

  private constructor(
    readonly folder: string,
    private readonly engine: SqliteEngineName,
  ) {
    this.path = join(folder, 'locks.db');
  }

  static async make({ engine = DEFAULT_SQLITE_DRIVER, within = tmpdir() }: Wish = {}): Promise<LockFile> {
    return new LockFile(await mkdtemp(join(within, 'nestjs-locked-sqlite-')), engine);
  }

  /** For `openStore` in other processes. */
  get url(): string {
    return `${SCHEMES[this.engine]}:${this.path}`;
  }

  open(): LockBackend {
    const backend = this.at(this.path);
    this.#opened.push(backend);
    return backend;
  }

  /** A backend for another file, with the same engine; not closed here. */
  at(path: string): LockBackend {
    return new SqlBackend(this.#dialect(path));
  }

  /** Below the backend: the statements, without its policy. */
  table(): Promise<LockTable> {
    return this.#dialect(this.path).open();
  }

  #dialect(file: string): SqliteDialect {
    const engine = () => sqliteEngine(this.engine);
    return new SqliteDialect({ file, table: 'nestjs_locked', synchronous: 'normal', engine });
  }

  count(where: string): number {
    return this.rows(`SELECT count(*) FROM nestjs_locked WHERE ${where}`)[0]?.[0] as number;
  }

  /** A connection besides that of the store, without its settings. */
  connect(): SqliteHandle {
    return sqliteEngine(this.engine)(this.path);
  }

  rows(select: string): SqliteValue[][] {
    return this.#connected((connection) => connection.prepare(select).all());
  }

  execute(sql: string): void {
    this.#connected((connection) => connection.exec(sql));
  }

  #connected<T>(work: (connection: SqliteHandle) => T): T {
    const connection = this.connect();
    try {
      return work(connection);
    } finally {
      connection.close();
    }
  }

  async purgeAsIfIdle(): Promise<void> {
    // A day passes: the clock is behind no token any more, and every row looks old.
    const last = this.rows('SELECT max(last_token) / 1000 FROM nestjs_locked')[0]?.[0] as number;
    await sleep(Math.max(0, last + 1 - Date.now()));
    this.execute('UPDATE nestjs_locked SET last_token = last_token - 2 * 86400e6 WHERE expires_at = 0');
    const table = await this.table();
    for (let after: string | undefined = ''; after !== undefined;) after = await table.purge(after);
    await table.close();
  }

  async remove(): Promise<void> {
    for (const backend of this.#opened) await backend.close?.();
    await rm(this.folder, { recursive: true, force: true });
  }
}

let owners = 0;

export function request(wish: Partial<AcquireRequest> = {}): AcquireRequest {
  const { signal } = new AbortController();
  const owner = `owner-${owners++}`;
  return { key: 'order', owner, leaseMs: 60_000, turns: 1, mode: 'exclusive', mayWait: false, signal, ...wish };
}

export async function granted(backend: LockBackend, wish?: Partial<AcquireRequest>): Promise<Hold> {
  const answer = await backend.acquire(request(wish));
  if (isBusy(answer)) throw new Error('busy');
  return answer;
}
