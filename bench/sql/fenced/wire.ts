import { TcpProxy } from '../../../test/support/proxy/tcp-proxy.js';
import type { Toxic } from '../../../test/support/proxy/toxic.js';
import { monotonicMs } from '../../support/monotonic.js';

/**
 * Runs `work` with a proxy for the server, which appends the time of each request to `requests`. The drivers send a
 * request with one write, so each chunk from a client is a round trip, whether or not the caller awaits its reply.
 * It imitates a direct connection, because behind a proxy BEGIN takes a round trip of its own.
 */
export async function withProxy<T>(url: string, requests: number[], work: (proxy: TcpProxy) => Promise<T>): Promise<T> {
  const proxy = await TcpProxy.start(url, { imitatesDirect: true });
  proxy.filter((direction, chunk) => {
    if (direction === 'toServer') requests.push(monotonicMs());
    return chunk;
  });
  try {
    return await work(proxy);
  } finally {
    await proxy.close();
  }
}

/**
 * Forwards requests only at multiples of `stepMs`. Concurrent requests share a step, and a request that depends on a
 * reply takes the next one. The steps between two events are therefore the serial round trips between them.
 */
export function lockstep(stepMs: number): Toxic {
  return () => ({ toServer: { transform: (packet) => [{ ...packet, at: Math.ceil(packet.at / stepMs) * stepMs }] } });
}
