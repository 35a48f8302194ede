import { EventEmitter } from 'node:events';
import { setImmediate } from 'node:timers/promises';
import type { RedisClient } from '../../../../lib/backends/redis/client/redis.client.js';
import { WakeChannel } from '../../../../lib/backends/redis/wake-channel.js';

/** A connection that can subscribe. */
class Connection extends EventEmitter {
  readonly status = 'ready';
  readonly subscribe = (): Promise<void> => Promise.resolve();
}

const NOBODY = {
  onWake: () => undefined,
  onSubscribed: () => undefined,
  onSubscribeDenied: () => undefined,
};

it('says that its listeners are counted only while the server counts them, and it listens', async () => {
  const client = new Connection();
  let count = 1;
  const channel = new WakeChannel(client as unknown as RedisClient, NOBODY, () => Promise.resolve(count));
  const addressAfter = async (event: string): Promise<string> => {
    client.emit(event);
    await setImmediate();
    return channel.address.slice(channel.name.length);
  };
  // Before it listens, and after the connection was cut.
  expect(channel.address).toBe(channel.name);
  expect([await addressAfter('ready'), await addressAfter('close'), await addressAfter('ready')]).toEqual([
    ':counted',
    '',
    ':counted',
  ]);
  // Connected to a replica, or to a cluster.
  count = 0;
  expect(await addressAfter('ready')).toBe('');
});
