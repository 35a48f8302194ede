import type { LockTable } from '../../../lib/backends/sql/table/lock-table.js';
import { typeorm } from '../../../lib/backends/typeorm/index.js';
import type { LockBackend } from '../../../lib/core/contract/backend.js';
import { LockFile } from '../../support/stages/sqlite.lock-file.js';
import { type Engine, SqlStage } from '../../support/stages/sql.stage.js';

/** A SQL backend under test, with direct access to its lock table. */
export interface SharedStore {
  readonly url: string;
  open(): LockBackend;
  table(): Promise<LockTable>;
  stop(): Promise<void>;
}

export const SHARED_STORES = {
  postgres: () => startOnServer('postgres'),
  mariadb: () => startOnServer('mariadb'),
  async sqlite(): Promise<SharedStore> {
    const file = await LockFile.make();
    return {
      url: file.url,
      open: () => file.open(),
      table: () => file.table(),
      stop: () => file.remove(),
    };
  },
} satisfies Record<string, () => Promise<SharedStore>>;

export const SHARED_STORE_NAMES = Object.keys(SHARED_STORES) as (keyof typeof SHARED_STORES)[];

async function startOnServer(engine: Engine): Promise<SharedStore> {
  const fixture = await SqlStage.start(engine);
  return {
    url: fixture.server.url,
    open: () => typeorm({ url: fixture.server.url }),
    table: () => fixture.table(),
    stop: () => fixture.stop(),
  };
}
