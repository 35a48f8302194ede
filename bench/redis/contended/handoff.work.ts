import { setTimeout as pause } from 'node:timers/promises';
import { Redis } from 'ioredis';
import { monotonicMs, untilMonotonic } from '../../support/monotonic.js';
import { waitForStart } from '../../support/start-barrier.js';

export interface MessageOptions {
  readonly url: string;
  readonly ms: number;
  readonly intervalMs: number;
  /** Publish from a script that also grants a key to the next waiter in a queue. */
  readonly byScript?: boolean;
}

/** A minimal release script that hands the key to the next waiter. */
const HANDOFF_SCRIPT = `if redis.call('GET', KEYS[1]) == ARGV[1] then
  redis.call('SET', KEYS[1], redis.call('LPOP', KEYS[2]) or '', 'PX', 10000)
  redis.call('RPUSH', KEYS[2], ARGV[1])
  redis.call('PUBLISH', 'channel', ARGV[2])
end`;

/** Publishes the current time at a fixed interval. */
export async function publish({ url, ms, intervalMs, byScript = false }: MessageOptions): Promise<void> {
  const client = new Redis(url);
  await client.multi().set('{key}', 'owner').del('{key}:queue').rpush('{key}:queue', 'owner').exec();
  const script = String(await client.script('LOAD', HANDOFF_SCRIPT));
  const startAt = await waitForStart();
  while (monotonicMs() < startAt + ms) {
    await pause(intervalMs);
    const now = String(monotonicMs());
    if (byScript) await client.evalsha(script, 2, '{key}', '{key}:queue', 'owner', now);
    else await client.publish('channel', now);
  }
  await client.quit();
}

/** Returns the delivery latency of each message, in ms. */
export async function subscribe({ url, ms }: MessageOptions): Promise<number[]> {
  const client = new Redis(url);
  const delays: number[] = [];
  client.on('message', (_, sentAt: string) => delays.push(monotonicMs() - Number(sentAt)));
  await client.subscribe('channel');
  await untilMonotonic((await waitForStart()) + ms);
  await client.quit();
  return delays;
}
