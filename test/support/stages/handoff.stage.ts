import { type Engine, SqlStage } from './sql.stage.js';
import { askUntil } from '../timing/ask-until.js';
import type { Stage } from './stage.js';
import { RedisStage } from './redis.stage.js';

/** A backend whose release hands the key to the next waiter with a provisional grant. */
export interface HandoffStage {
  readonly stage: Stage & Pick<RedisStage, 'stop'>;
  readonly url: string;
  /** The longest time that a provisional grant lasts. */
  readonly provisionalMs: number;
  /** Settles when `count` processes are in the queue of the key, and receive notifications if the backend has any. */
  untilQueued(key: string, count: number): Promise<void>;
}

export const HANDOFF_BACKENDS = ['postgres', 'mariadb', 'redis'] as const;

export function startHandoffStage(name: (typeof HANDOFF_BACKENDS)[number]): Promise<HandoffStage> {
  return name === 'redis' ? redisStage() : sqlStage(name);
}

async function redisStage(): Promise<HandoffStage> {
  const stage = await RedisStage.start();
  const untilQueued = async (key: string, count: number): Promise<void> => {
    await stage.untilQueued(key, count);
    await stage.untilHeard(key);
  };
  return { stage, url: stage.server.url, provisionalMs: 5_000, untilQueued };
}

async function sqlStage(engine: Engine): Promise<HandoffStage> {
  const stage = await SqlStage.start(engine);
  const untilQueued = async (key: string, count: number): Promise<void> => {
    await stage.untilQueued(key, count);
    if (engine === 'mariadb') return;
    const listeners = (): Promise<number> => stage.count(`query LIKE 'LISTEN%'`, 'pg_stat_activity');
    await askUntil('the waiters listen', async () => (await listeners()) >= count);
  };
  return { stage, url: stage.server.url, provisionalMs: 2_500, untilQueued };
}
