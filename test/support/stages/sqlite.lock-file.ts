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

interface LockFileOptions {
  readonly engine?: SqliteEngineName;
  /** The parent of the lock file's temporary folder. */
  readonly parentFolder?: string;
}

/** The URL scheme with which `openBackend` selects each engine. */
const SCHEMES = { 'better-sqlite3': 'sqlite', libsql: 'libsql', 'node:sqlite': 'node-sqlite' };

/** An SQLite lock file in a temporary folder, with direct access to its stored state. */
export class LockFile {
  readonly path: string;
  readonly #opened: LockBackend[] = [];

  private constructor(
    readonly folder: string,
    private readonly engine: SqliteEngineName,
  ) {
    this.path = join(folder, 'locks.db');
  }

  static async create({
    engine = DEFAULT_SQLITE_DRIVER,
    parentFolder: within = tmpdir(),
  }: LockFileOptions = {}): Promise<LockFile> {
    return new LockFile(await mkdtemp(join(within, 'nestjs-locked-sqlite-')), engine);
  }

  /** The URL for `openBackend` in child processes. */
  get url(): string {
    return `${SCHEMES[this.engine]}:${this.path}`;
  }

  open(): LockBackend {
    const backend = this.openAt(this.path);
    this.#opened.push(backend);
    return backend;
  }

  /** Creates a backend for another file, with the same engine. The caller must close it. */
  openAt(path: string): LockBackend {
    return new SqlBackend(this.#dialect(path));
  }

  /** Opens the table layer directly, to run its statements without the backend's logic. */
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

  /** Opens a separate connection, without the backend's settings. */
  connect(): SqliteHandle {
    return sqliteEngine(this.engine)(this.path);
  }

  rows(select: string): SqliteValue[][] {
    return this.#withConnection((connection) => connection.prepare(select).all());
  }

  execute(sql: string): void {
    this.#withConnection((connection) => connection.exec(sql));
  }

  #withConnection<T>(work: (connection: SqliteHandle) => T): T {
    const connection = this.connect();
    try {
      return work(connection);
    } finally {
      connection.close();
    }
  }

  async purgeAsIfIdle(): Promise<void> {
    // Simulate a long idle period: wait until the clock has passed every token, and age all free rows by two days.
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

let nextOwnerId = 0;

export function createAcquireRequest(overrides: Partial<AcquireRequest> = {}): AcquireRequest {
  const { signal } = new AbortController();
  const owner = `owner-${nextOwnerId++}`;
  return { key: 'order', owner, leaseMs: 60_000, turns: 1, mode: 'exclusive', mayWait: false, signal, ...overrides };
}

export async function acquireOrFail(backend: LockBackend, overrides?: Partial<AcquireRequest>): Promise<Hold> {
  const result = await backend.acquire(createAcquireRequest(overrides));
  if (isBusy(result)) throw new Error('Expected a grant, but the key is busy.');
  return result;
}
