import type { Channel } from 'node:diagnostics_channel';

/**
 * Subscribes to the channel object on which the code under test publishes. A lookup by name may return a different
 * object: when an earlier spec file's channel of the same name is garbage-collected, Node also removes the current
 * channel from its registry.
 *
 * @returns a function that unsubscribes
 */
export function subscribeTo<T>(channel: Channel<unknown, T>, listener: (event: T) => void): () => void {
  const onMessage = (event: unknown): void => {
    listener(event as T);
  };
  channel.subscribe(onMessage);
  return () => {
    channel.unsubscribe(onMessage);
  };
}
