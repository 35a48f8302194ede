// An imitation of the IAM login of Amazon RDS, in front of a real MariaDB. The relay offers TLS, lets the server check
// the password, and then demands it again with `mysql_clear_password` before it passes on the server's verdict.

import { once } from 'node:events';
import { connect, createServer, type Server, type Socket } from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';
import { type SecureContextOptions, TLSSocket } from 'node:tls';

const HEADER_BYTES = 4;
const CLIENT_SSL = 0x800;
/** In the greeting, the capabilities start this many bytes after the end of the server's version. */
const CAPABILITIES_OFFSET = 14;
const AUTH_SWITCH = Buffer.from('\xfemysql_clear_password\0', 'latin1');
const IAM_DELAY_MS = 20;

export interface ClearLogin {
  readonly token: string;
  readonly isEncrypted: boolean;
}

/** Returns a server that does not listen yet. */
export function createIamRelay(port: number, tls: SecureContextOptions, onLogin: (login: ClearLogin) => void): Server {
  return createServer((socket) => {
    const server = connect(port, '127.0.0.1');
    // The driver resets its connections. It also reports any other failure, as a lost connection.
    const close = (): void => {
      socket.destroy();
      server.destroy();
    };
    socket.on('error', close).on('close', close);
    server.on('error', close);

    const startTls = (): Socket => new TLSSocket(socket, { isServer: true, ...tls }).on('error', close);
    relayLogin(socket, server, startTls).then(onLogin, close);
  });
}

async function relayLogin(socket: Socket, server: Socket, startTls: () => Socket): Promise<ClearLogin> {
  const greeting = await readPacket(server);
  const offset = greeting.indexOf(0) + CAPABILITIES_OFFSET;
  greeting.writeUInt16LE(greeting.readUInt16LE(offset) | CLIENT_SSL, offset);
  writePacket(socket, 0, greeting);

  const first = await readPacket(socket);
  const isEncrypted = (first.readUInt16LE() & CLIENT_SSL) !== 0;
  const client = isEncrypted ? startTls() : socket;
  const login = isEncrypted ? await readPacket(client) : first;
  login.writeUInt16LE(login.readUInt16LE() & ~CLIENT_SSL);
  writePacket(server, 1, login);
  const verdict = await readPacket(server);

  const sequence = isEncrypted ? 3 : 2;
  writePacket(client, sequence, AUTH_SWITCH);
  const token = (await readPacket(client)).subarray(0, -1).toString();
  await pause(IAM_DELAY_MS);
  writePacket(client, sequence + 2, verdict);

  client.pipe(server).pipe(client);
  return { token, isEncrypted };
}

async function readPacket(socket: Socket): Promise<Buffer> {
  const header = await readBytes(socket, HEADER_BYTES);
  return await readBytes(socket, header.readUIntLE(0, 3));
}

async function readBytes(socket: Socket, count: number): Promise<Buffer> {
  for (;;) {
    const bytes = socket.read(count) as Buffer | null;
    if (bytes) return bytes;
    await once(socket, 'readable');
  }
}

function writePacket(socket: Socket, sequence: number, payload: Buffer): void {
  const header = Buffer.from([0, 0, 0, sequence]);
  header.writeUIntLE(payload.length, 0, 3);
  socket.write(Buffer.concat([header, payload]));
}
