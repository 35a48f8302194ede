import { redis } from '../../../lib/backends/redis/index.js';
import { zookeeper } from '../../../lib/backends/zookeeper/index.js';
import { type Engine, SqlFixture } from '../../support/fixtures/sql.fixture.js';
import { LockFile } from '../../support/fixtures/sqlite-lock-file.js';
import { RedisFixture } from '../../support/fixtures/redis.fixture.js';
import { ZookeeperFixture } from '../../support/fixtures/zookeeper.fixture.js';
import type { RealBackend } from './real.model.js';
import { typeormAt } from '../../support/clients/typeorm-at.js';

const SESSION_MS = 1_000;

async function startSqlBackend(engine: Engine): Promise<RealBackend> {
  const fixture = await SqlFixture.start(engine, { config: { max_connections: '300' } });
  return {
    url: fixture.server.url,
    open: (url) => typeormAt({ url: url ?? '' }),
    leftovers: () => fixture.countHeld(),
    stop: () => fixture.stop(),
  };
}

export const REAL_BACKENDS: Readonly<Record<string, () => Promise<RealBackend>>> = {
  redis: async () => {
    const fixture = await RedisFixture.start();
    return {
      url: fixture.server.url,
      open: (url) => redis({ url: url ?? '' }),
      leftovers: async () => (await fixture.leftoverKeys()).length,
      stop: () => fixture.stop(),
    };
  },
  postgres: () => startSqlBackend('postgres'),
  mariadb: () => startSqlBackend('mariadb'),
  sqlite: async () => {
    const file = await LockFile.create();
    return {
      url: undefined,
      open: () => file.open(),
      leftovers: () => Promise.resolve(file.count('owner IS NOT NULL')),
      stop: () => file.remove(),
    };
  },
  zookeeper: async () => {
    const fixture = await ZookeeperFixture.start(SESSION_MS);
    return {
      url: fixture.url,
      open: (url) => zookeeper({ url: url ?? '' }),
      leftovers: async () => (await fixture.lockNodes()).length,
      stop: () => fixture.stop(),
    };
  },
};
