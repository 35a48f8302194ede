import { type Engine, SqlFixture } from './sql.stage.js';
import { LockFile } from './sqlite.lock-file.js';
import { pollUntil } from '../timing/ask-until.js';
import { RedisFixture } from './redis.stage.js';
import { ZookeeperFixture } from './zookeeper.stage.js';

/** The minimum session timeout of a server with a 200 ms tick. */
const MIN_SESSION_MS = 400;

export interface StoredLease {
  /** The expiry time on the backend's clock, in ms since the epoch. */
  readonly endsAt: number;
  /** The first fencing token of the hold. */
  readonly token: bigint;
}

/** A backend on which processes contend, with direct access to its stored state. */
export interface ContendedBackend {
  readonly url: string;
  /**
   * A URL with a long session timeout, for a client that must survive a machine stall. Only for session-based backends.
   */
  readonly longSessionUrl?: string;
  /** Resolves when the backend has recorded a waiter for the key. */
  untilHasWaiter(key: string): Promise<void>;
  stop(): Promise<void>;
}

/** A backend that stores an expiry time for each lease, rather than using sessions. */
export interface LeaseBasedBackend extends ContendedBackend {
  lease(key: string): Promise<StoredLease>;
}

export const LEASE_BASED_BACKENDS = {
  async sqlite(): Promise<LeaseBasedBackend> {
    const file = await LockFile.create();
    const row = (key: string) =>
      file.rows(`SELECT expires_at, first_token, wanted_until FROM nestjs_locked WHERE name = '${key}'`)[0] ?? [];
    return {
      url: `sqlite:${file.path}`,
      lease: (key) => {
        const [endsAt, token] = row(key);
        return Promise.resolve({ endsAt: Number(endsAt), token: BigInt(token as number) });
      },
      untilHasWaiter: (key) =>
        pollUntil(`${key} has a waiter`, () => Promise.resolve(Number(row(key)[2]) > Date.now())),
      stop: () => file.remove(),
    };
  },
  async redis(): Promise<LeaseBasedBackend> {
    const fixture = await RedisFixture.start();
    return {
      url: fixture.server.url,
      // Read the expiry first: if the token still belongs to the expected lease, then so does the expiry.
      lease: async (key) => {
        const endsAt = await fixture.admin.pexpiretime(`lock:${key}`);
        return { endsAt, token: await fixture.getToken(key) };
      },
      untilHasWaiter: (key) => fixture.untilQueued(key, 1),
      stop: () => fixture.stop(),
    };
  },
  postgres: () => startSqlBackend('postgres'),
  mariadb: () => startSqlBackend('mariadb'),
} satisfies Record<string, () => Promise<LeaseBasedBackend>>;

export const CONTENDED_BACKENDS = {
  ...LEASE_BASED_BACKENDS,
  async zookeeper(): Promise<ContendedBackend> {
    const fixture = await ZookeeperFixture.start(MIN_SESSION_MS);
    return {
      url: fixture.url,
      longSessionUrl: `${fixture.server.url}?session=30s`,
      untilHasWaiter: (key) => pollUntil(`${key} has a waiter`, async () => (await fixture.queue(key)).length > 1),
      stop: () => fixture.stop(),
    };
  },
} satisfies Record<string, () => Promise<ContendedBackend>>;

async function startSqlBackend(engine: Engine): Promise<LeaseBasedBackend> {
  const fixture = await SqlFixture.start(engine);
  return {
    url: fixture.server.url,
    lease: async (key) => {
      const { expires_at: endsAt, first_token: token } = await fixture.row(key);
      return { endsAt: Number(endsAt), token: BigInt(token as string | number) };
    },
    untilHasWaiter: (key) => fixture.untilHasWaiter(key),
    stop: () => fixture.stop(),
  };
}
