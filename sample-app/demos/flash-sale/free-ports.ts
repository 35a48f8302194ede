import { once } from 'node:events';
import { createServer } from 'node:net';

/**
 * Below the range from which systems take the ports of outgoing connections: a killed worker's port must still be free
 * when its successor listens.
 */
const FIRST = 20_000;
const LAST = 29_999;

/** How many ports each of Jest's workers has for itself. A port must not go to two specs before somebody listens on it. */
const OF_WORKER = 1_250;

/** A port is free until somebody listens, which may be later than the next call. */
const givenAway = new Set<number>();

export async function freePorts(count: number): Promise<number[]> {
  const [first, last] = range(process.env['JEST_WORKER_ID']);
  const found = new Set<number>();
  for (let tries = 0; found.size < count && tries < 20 * count; tries++) {
    const port = first + Math.floor(Math.random() * (last - first + 1));
    if (givenAway.has(port)) continue;
    givenAway.add(port);
    if (await isFree(port)) found.add(port);
  }
  if (found.size < count) throw new Error(`No free ports on 127.0.0.1 from ${first} to ${last}.`);
  return [...found];
}

function range(worker: string | undefined): [first: number, last: number] {
  if (worker === undefined) return [FIRST, LAST];
  const first = FIRST + (((Number(worker) - 1) * OF_WORKER) % (LAST - FIRST + 1));
  return [first, first + OF_WORKER - 1];
}

async function isFree(port: number): Promise<boolean> {
  const server = createServer();
  try {
    await once(server.listen(port, '127.0.0.1'), 'listening');
    return true;
  } catch {
    return false;
  } finally {
    server.close();
  }
}
