import type { LockTable } from '../../../lib/backends/sql/table/lock-table.js';
import { typeorm } from '../../../lib/backends/typeorm/index.js';
import type { LockBackend } from '../../../lib/core/contract/backend.js';
import { LockFile } from '../../support/fixtures/sqlite-lock-file.js';
import { type Engine, SqlFixture } from '../../support/fixtures/sql.fixture.js';

/** A SQL backend under test, with direct access to its lock table. */
export interface SqlBackendFixture {
  readonly url: string;
  open(): LockBackend;
  table(): Promise<LockTable>;
  stop(): Promise<void>;
}

export const SQL_BACKEND_FIXTURES = {
  postgres: () => startOnServer('postgres'),
  mariadb: () => startOnServer('mariadb'),
  async sqlite(): Promise<SqlBackendFixture> {
    const file = await LockFile.create();
    return {
      url: file.url,
      open: () => file.open(),
      table: () => file.table(),
      stop: () => file.remove(),
    };
  },
} satisfies Record<string, () => Promise<SqlBackendFixture>>;

export const SQL_BACKEND_NAMES = Object.keys(SQL_BACKEND_FIXTURES) as (keyof typeof SQL_BACKEND_FIXTURES)[];

async function startOnServer(engine: Engine): Promise<SqlBackendFixture> {
  const fixture = await SqlFixture.start(engine);
  return {
    url: fixture.server.url,
    open: () => typeorm({ url: fixture.server.url }),
    table: () => fixture.table(),
    stop: () => fixture.stop(),
  };
}
