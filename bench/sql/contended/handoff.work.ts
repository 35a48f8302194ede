import { setTimeout as pause } from 'node:timers/promises';
import pg from 'pg';
import { monotonicMs, untilMonotonic } from '../../support/monotonic.js';
import { waitForStart } from '../../support/start-barrier.js';
import { openDatabase } from '../drivers/database.js';

export interface NotifyOptions {
  readonly url: string;
  readonly ms: number;
  readonly intervalMs: number;
}

/** Sends the current time with NOTIFY at a fixed interval. */
export async function notify({ url, ms, intervalMs }: NotifyOptions): Promise<void> {
  const database = await openDatabase({ url, connections: 1 });
  const startAt = await waitForStart();
  while (monotonicMs() < startAt + ms) {
    await pause(intervalMs);
    await database.run({ name: 'notify', text: `SELECT pg_notify('channel', ?)` }, [String(monotonicMs())]);
  }
  await database.close();
}

/** Returns the delivery latency of each notification, in ms. */
export async function listen({ url, ms }: NotifyOptions): Promise<number[]> {
  const client = new pg.Client(url);
  const delays: number[] = [];
  client.on('notification', ({ payload }) => delays.push(monotonicMs() - Number(payload)));
  await client.connect();
  await client.query('LISTEN channel');
  await untilMonotonic((await waitForStart()) + ms);
  await client.end();
  return delays;
}

/** Returns the duration of each `SELECT 1`, in ms. */
export async function timeRoundTrips({ url, ms, intervalMs }: NotifyOptions): Promise<number[]> {
  const database = await openDatabase({ url, connections: 1 });
  const delays: number[] = [];
  for (const until = monotonicMs() + ms; monotonicMs() < until;) {
    await pause(intervalMs);
    const sentAt = monotonicMs();
    await database.run({ name: 'nothing', text: 'SELECT 1' });
    delays.push(monotonicMs() - sentAt);
  }
  await database.close();
  return delays;
}
