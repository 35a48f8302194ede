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
  /** Resolves when `count` processes are queued for the key, and are subscribed if the backend has notifications. */
  untilQueued(key: string, count: number): Promise<void>;
}

export const HANDOFF_BACKENDS = ['postgres', 'mariadb', 'redis'] as const;

export function startHandoffStage(name: (typeof HANDOFF_BACKENDS)[number]): Promise<HandoffStage> {
  return name === 'redis' ? startRedisFixture() : startSqlFixture(name);
}

async function startRedisFixture(): Promise<HandoffStage> {
  const fixture = await RedisStage.start();
  const untilQueued = async (key: string, count: number): Promise<void> => {
    await fixture.untilQueued(key, count);
    await fixture.untilHeard(key);
  };
  return { stage: fixture, url: fixture.server.url, provisionalMs: 5_000, untilQueued };
}

async function startSqlFixture(engine: Engine): Promise<HandoffStage> {
  const fixture = await SqlStage.start(engine);
  const untilQueued = async (key: string, count: number): Promise<void> => {
    await fixture.untilQueued(key, count);
    if (engine === 'mariadb') return;
    const countListeners = (): Promise<number> => fixture.count(`query LIKE 'LISTEN%'`, 'pg_stat_activity');
    await askUntil('the waiters have run LISTEN', async () => (await countListeners()) >= count);
  };
  return { stage: fixture, url: fixture.server.url, provisionalMs: 2_500, untilQueued };
}
