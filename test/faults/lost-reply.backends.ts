import { type Engine, SqlFixture } from '../support/fixtures/sql.fixture.js';
import type { LostRepliesOptions } from '../support/proxy/lost-reply.toxic.js';
import { containsRequest, containsSuccessReply } from '../support/proxy/zookeeper-messages.js';
import { RedisFixture } from '../support/fixtures/redis.fixture.js';
import { ZookeeperFixture } from '../support/fixtures/zookeeper.fixture.js';

/** Long enough to reconnect and renew in time, even on a busy machine. */
const LEASE_MS = 3_000;
/** Long enough for a session to survive a few reconnects. */
const SESSION_MS = 3_000;

export const OPERATIONS = ['acquire', 'renew', 'release', 'enqueue', 'cancel'] as const;
export type Operation = (typeof OPERATIONS)[number];

/** Selects the request whose reply is dropped, and recognises that reply. */
type ReplyMatcher = Required<Pick<LostRepliesOptions, 'matches'>> & Pick<LostRepliesOptions, 'isReply'>;

/** A networked backend, with functions that inspect its state without going through a `Locker`. */
export interface LossyBackend {
  readonly fixture: RedisFixture | SqlFixture | ZookeeperFixture;
  /** How long a hold lasts without renewal: the lease, or the session timeout. */
  readonly leaseMs: number;
  /** Whether a waiter has a queue entry in the backend, which it must remove when it cancels. */
  readonly hasQueue: boolean;
  /** Returns a matcher for the reply to the next `operation` request on the key. */
  matchReply(operation: Operation, key: string): ReplyMatcher;
  /** Returns the first token of the current hold, or 0 if the key is free. */
  readHolderToken(key: string): Promise<bigint>;
  hasWaiter(key: string): Promise<boolean>;
  /** Returns the holds and queue entries that remain in the backend. */
  residue(): Promise<unknown>;
  /** The result of `residue()` when the backend is clean. */
  readonly emptyResidue: unknown;
}

export const LOSSY_BACKENDS = {
  async redis(): Promise<LossyBackend> {
    const fixture = await RedisFixture.start();
    const operationNames = {
      acquire: 'acquire',
      renew: 'renew',
      release: 'release',
      enqueue: 'acquire',
      cancel: 'leave',
    };
    return {
      ...{ fixture, leaseMs: LEASE_MS, hasQueue: true },
      matchReply: (operation, key) => ({
        // No key, channel or owner contains one of the operation names.
        matches: (request) => request.includes(operationNames[operation]) && request.includes(key),
      }),
      readHolderToken: (key) => fixture.getToken(key),
      hasWaiter: async (key) => (await fixture.queueLength(key)) > 0,
      ...{ residue: () => fixture.leftoverKeys(), emptyResidue: [] },
    };
  },
  postgres: () => startSqlBackend('postgres', 3),
  mariadb: () => startSqlBackend('mariadb', 4),
  async zookeeper(): Promise<LossyBackend> {
    const fixture = await ZookeeperFixture.start(SESSION_MS);
    const requests = { acquire: 'create', release: 'remove', enqueue: 'create', cancel: 'remove' } as const;
    return {
      ...{ fixture, leaseMs: SESSION_MS, hasQueue: true },
      matchReply: (operation, key) => ({
        // On ZooKeeper, the client renews the session instead of individual holds.
        matches: (request) =>
          operation === 'renew'
            ? containsRequest(request, 'setData')
            : containsRequest(request, requests[operation], key),
        isReply: containsSuccessReply,
      }),
      readHolderToken: async (key) => {
        const [first] = await fixture.queue(key);
        return first === undefined ? 0n : (await fixture.admin.getCzxid(first)) << 12n;
      },
      hasWaiter: async (key) => (await fixture.queue(key)).length > 1,
      ...{ residue: () => fixture.lockNodes(), emptyResidue: [] },
    };
  },
} satisfies Record<string, () => Promise<LossyBackend>>;

/**
 * @param waitMarkerPosition The position of the statement that writes the wait marker, among the statements that a
 * waiter sends for a held key.
 */
async function startSqlBackend(engine: Engine, waitMarkerPosition: number): Promise<LossyBackend> {
  const fixture = await SqlFixture.start(engine, { config: { max_connections: '300' } });
  return {
    ...{ fixture, leaseMs: LEASE_MS, hasQueue: false },
    matchReply: (operation, key) => {
      let remaining = operation === 'enqueue' ? waitMarkerPosition : 1;
      // Both wire protocols send the key as plain text.
      return { matches: (request) => request.includes(key) && --remaining === 0 };
    },
    readHolderToken: async (key) => {
      const row = await fixture.row(key);
      return Number(row['expires_at']) > 0 ? BigInt(row['first_token'] as string | number) : 0n;
    },
    hasWaiter: (key) => fixture.hasWaiter(key),
    ...{ residue: () => fixture.countHeld(), emptyResidue: 0 },
  };
}
