import { EventEmitter } from 'node:events';
import { setImmediate } from 'node:timers/promises';
import type { RedisClient } from '../../../../lib/backends/redis/client/redis.client.js';
import { WakeChannel } from '../../../../lib/backends/redis/wake-channel.js';

/** A fake connection on which SUBSCRIBE always succeeds. */
class FakeConnection extends EventEmitter {
  readonly status = 'ready';
  readonly subscribe = (): Promise<void> => Promise.resolve();
}

const NOOP_LISTENER = {
  onWake: () => undefined,
  onSubscribed: () => undefined,
  onSubscribeDenied: () => undefined,
};

it('marks its address as counted only while it is subscribed and the server counts its subscribers', async () => {
  const client = new FakeConnection();
  let count = 1;
  const channel = new WakeChannel(client as unknown as RedisClient, NOOP_LISTENER, () => Promise.resolve(count));
  const suffixAfter = async (event: string): Promise<string> => {
    client.emit(event);
    await setImmediate();
    return channel.address.slice(channel.name.length);
  };
  // The suffix is absent before the subscription, and after the connection is lost.
  expect(channel.address).toBe(channel.name);
  expect([await suffixAfter('ready'), await suffixAfter('close'), await suffixAfter('ready')]).toEqual([
    ':counted',
    '',
    ':counted',
  ]);
  // The count is 0 on a replica or a cluster.
  count = 0;
  expect(await suffixAfter('ready')).toBe('');
});
