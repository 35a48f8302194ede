import { connect } from 'node:net';
import { createInterface } from 'node:readline';
import { ADMIN, type RedisServer } from '../../support/servers/redis-server.js';

/** Until a holder's ping has been answered, its lock can be restored for only 1 s. A second ping shows that answer. */
export async function untilPinged({ host, port }: RedisServer): Promise<void> {
  // The driver's monitor() fails if a command arrives together with its reply.
  const socket = connect(port, host);
  const sources = new Set<string>();

  try {
    socket.write(`AUTH ${ADMIN.password}\r\nMONITOR\r\n`);

    for await (const line of createInterface({ input: socket })) {
      const [, source] = /\[(.*)\] "info" "replication"/.exec(line) ?? [];
      if (source === undefined) continue;
      if (sources.has(source)) return;
      sources.add(source);
    }

    throw new Error('The server has closed the connection.');
  } finally {
    socket.destroy();
  }
}
