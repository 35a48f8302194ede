import { type Engine, SqlFixture } from './sql.stage.js';
import { pollUntil } from '../timing/ask-until.js';
import type { ServerFixture } from './stage.js';
import { RedisFixture } from './redis.stage.js';

/** A backend whose release hands the key to the next waiter with a provisional grant. */
export interface HandoffFixture {
  readonly fixture: ServerFixture & Pick<RedisFixture, 'stop'>;
  readonly url: string;
  /** The longest time that a provisional grant lasts. */
  readonly provisionalMs: number;
  /** Resolves when `count` processes are queued for the key, and are subscribed if the backend has notifications. */
  untilQueued(key: string, count: number): Promise<void>;
}

export const HANDOFF_BACKENDS = ['postgres', 'mariadb', 'redis'] as const;

export function startHandoffFixture(name: (typeof HANDOFF_BACKENDS)[number]): Promise<HandoffFixture> {
  return name === 'redis' ? startRedisFixture() : startSqlFixture(name);
}

async function startRedisFixture(): Promise<HandoffFixture> {
  const fixture = await RedisFixture.start();
  const untilQueued = async (key: string, count: number): Promise<void> => {
    await fixture.untilQueued(key, count);
    await fixture.untilWaitersSubscribed(key);
  };
  return { fixture, url: fixture.server.url, provisionalMs: 5_000, untilQueued };
}

async function startSqlFixture(engine: Engine): Promise<HandoffFixture> {
  const fixture = await SqlFixture.start(engine);
  const untilQueued = async (key: string, count: number): Promise<void> => {
    await fixture.untilQueued(key, count);
    if (engine === 'mariadb') return;
    const countListeners = (): Promise<number> => fixture.count(`query LIKE 'LISTEN%'`, 'pg_stat_activity');
    await pollUntil('the waiters have run LISTEN', async () => (await countListeners()) >= count);
  };
  return { fixture, url: fixture.server.url, provisionalMs: 2_500, untilQueued };
}
