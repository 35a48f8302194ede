import { type Engine, SqlStage } from '../support/stages/sql.stage.js';
import type { LostReplies } from '../support/proxy/lost-reply.toxic.js';
import { asksFor, confirms } from '../support/proxy/zookeeper-messages.js';
import { RedisStage } from '../support/stages/redis.stage.js';
import { ZookeeperStage } from '../support/stages/zookeeper.stage.js';

/** Long enough to make a connection anew and renew over it in time, also on a busy machine. */
const LEASE_MS = 3_000;
/** A session outlives a few cuts and what they take. */
const SESSION_MS = 3_000;

export const OPERATIONS = ['acquire', 'renew', 'release', 'enqueue', 'cancel'] as const;
export type Operation = (typeof OPERATIONS)[number];

/** Which request a lost reply belongs to, and which reply that is. */
type Loss = Required<Pick<LostReplies, 'matches'>> & Pick<LostReplies, 'isReply'>;

/** A store with a wire, and a look behind the backs of those who contend for its locks. */
export interface LossyStore {
  readonly stage: RedisStage | SqlStage | ZookeeperStage;
  /** What holds last, of themselves or with their session. */
  readonly leaseMs: number;
  /** Whether who waits has a place in the store, which it has to leave. */
  readonly queues: boolean;
  /** Of the next request of this kind about a key. */
  replyTo(operation: Operation, key: string): Loss;
  /** First token of the present hold; 0: nobody holds the key. */
  holder(key: string): Promise<bigint>;
  isAwaited(key: string): Promise<boolean>;
  /** What is left of holds, and of those who waited for one. */
  residue(): Promise<unknown>;
  /** What `residue` is when nothing is left. */
  readonly nothing: unknown;
}

export const LOSSY_STORES = {
  async redis(): Promise<LossyStore> {
    const stage = await RedisStage.start();
    const names = { acquire: 'acquire', renew: 'renew', release: 'release', enqueue: 'acquire', cancel: 'leave' };
    return {
      ...{ stage, leaseMs: LEASE_MS, queues: true },
      replyTo: (operation, key) => ({
        // No key, channel or owner contains a name.
        matches: (request) => request.includes(names[operation]) && request.includes(key),
      }),
      holder: (key) => stage.tokenOf(key),
      isAwaited: async (key) => (await stage.queued(key)) > 0,
      ...{ residue: () => stage.leftovers(), nothing: [] },
    };
  },
  postgres: () => ofServer('postgres', 3),
  mariadb: () => ofServer('mariadb', 4),
  async zookeeper(): Promise<LossyStore> {
    const stage = await ZookeeperStage.start(SESSION_MS);
    const requests = { acquire: 'create', release: 'remove', enqueue: 'create', cancel: 'remove' } as const;
    return {
      ...{ stage, leaseMs: SESSION_MS, queues: true },
      replyTo: (operation, key) => ({
        // Not the holds are renewed but the session is.
        matches: (request) =>
          operation === 'renew' ? asksFor(request, 'setData') : asksFor(request, requests[operation], key),
        isReply: confirms,
      }),
      holder: async (key) => {
        const [first] = await stage.queue(key);
        return first === undefined ? 0n : (await stage.admin.czxidOf(first)) << 12n;
      },
      isAwaited: async (key) => (await stage.queue(key)).length > 1,
      ...{ residue: () => stage.lockNodes(), nothing: [] },
    };
  },
} satisfies Record<string, () => Promise<LossyStore>>;

/** @param wordAt which of the statements about a key that is held leaves word that somebody waits */
async function ofServer(engine: Engine, wordAt: number): Promise<LossyStore> {
  const stage = await SqlStage.start(engine, { config: { max_connections: '300' } });
  return {
    ...{ stage, leaseMs: LEASE_MS, queues: false },
    replyTo: (operation, key) => {
      let left = operation === 'enqueue' ? wordAt : 1;
      // Values travel as they are in both protocols.
      return { matches: (request) => request.includes(key) && --left === 0 };
    },
    holder: async (key) => {
      const row = await stage.row(key);
      return Number(row['expires_at']) > 0 ? BigInt(row['first_token'] as string | number) : 0n;
    },
    isAwaited: (key) => stage.isAwaited(key),
    ...{ residue: () => stage.held(), nothing: 0 },
  };
}
