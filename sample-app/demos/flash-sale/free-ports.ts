import { once } from 'node:events';
import { createServer } from 'node:net';

/**
 * The range lies below the ephemeral ports of outgoing connections, so that a killed worker's port is still free when
 * its replacement starts.
 */
const FIRST_PORT = 20_000;
const LAST_PORT = 29_999;

/** Each Jest worker has a separate range of this size, so that two specs never pick the same port. */
const PORTS_PER_JEST_WORKER = 1_250;

/** Ports that were already tried. A returned port still looks free until the caller listens on it. */
const triedPorts = new Set<number>();

export async function freePorts(count: number): Promise<number[]> {
  const [first, last] = getPortRange(process.env['JEST_WORKER_ID']);
  const found = new Set<number>();

  for (let attempts = 0; found.size < count && attempts < 20 * count; attempts++) {
    const port = first + Math.floor(Math.random() * (last - first + 1));
    if (triedPorts.has(port)) continue;
    triedPorts.add(port);
    if (await isFree(port)) found.add(port);
  }

  if (found.size < count) throw new Error(`No free ports on 127.0.0.1 from ${first} to ${last}.`);
  return [...found];
}

function getPortRange(worker: string | undefined): [first: number, last: number] {
  if (worker === undefined) return [FIRST_PORT, LAST_PORT];
  const first = FIRST_PORT + (((Number(worker) - 1) * PORTS_PER_JEST_WORKER) % (LAST_PORT - FIRST_PORT + 1));
  return [first, first + PORTS_PER_JEST_WORKER - 1];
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
