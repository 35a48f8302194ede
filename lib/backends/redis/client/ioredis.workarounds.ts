import type { Cluster, Redis } from 'ioredis';

/** Mends what ioredis leaves undone when a socket has gone. */
export function applyWorkarounds<Client extends Redis | Cluster>(client: Client): Client {
  if ('nodes' in client) client.on('+node', mendNode);
  else mendNode(client);
  return client;
}

function mendNode(client: Redis): void {
  let socket: Redis['stream'] | undefined;
  client.on('connecting', () => {
    // The socket is made in the same turn of the event loop, after this event; not where no Sentinel has answered.
    setImmediate(() => {
      const { stream } = client as { stream?: Redis['stream'] };
      if (stream !== socket) stream?.on('error', ignoreLate);
      socket = stream;
    });
  });
  client.on('close', () => endTimeOut(client));
}

/**
 * Keeps an error that comes late from ending the process. Where a server's certificate is refused, its socket tells of an
 * error twice: at once, and when the server answers the refusal. ioredis listens to the first one only, and Node ends a
 * process in which nobody listens to an error.
 */
function ignoreLate(): void {
  // The first one was told.
}

/** ioredis 5 keeps the time-out of a socket that has gone. It would end the next one, which is well. */
function endTimeOut(client: Redis): void {
  const timed = client as unknown as { socketTimeoutTimer?: NodeJS.Timeout | undefined };
  clearTimeout(timed.socketTimeoutTimer);
  timed.socketTimeoutTimer = undefined;
}
