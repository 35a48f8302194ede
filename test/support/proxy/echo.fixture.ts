import { once } from 'node:events';
import { createConnection, type Socket } from 'node:net';
import { TcpProxy } from './tcp-proxy.js';
import { EchoServer } from './echo-server.js';

/** An echo server, a proxy in front of it, and the proxy's clients. */
export class EchoFixture {
  readonly #clients: Socket[] = [];

  private constructor(
    readonly echo: EchoServer,
    readonly proxy: TcpProxy,
  ) {}

  /** @param protocol the protocol that the proxy assumes the server speaks */
  static async start(protocol = 'tcp:'): Promise<EchoFixture> {
    const echo = await EchoServer.start();
    return new EchoFixture(echo, await TcpProxy.start(echo.url.replace('tcp:', protocol)));
  }

  async connect(): Promise<Socket> {
    const client = createConnection(Number(new URL(this.proxy.url).port), '127.0.0.1');
    this.#clients.push(client);
    await once(client, 'connect');
    return client;
  }

  /**
   * Waits long enough for data that was already sent to arrive, unless a toxic holds it. It does so by making a few
   * round trips through a second proxy.
   */
  async waitForDelivery(): Promise<void> {
    const control = await EchoFixture.start();
    const client = await control.connect();
    for (let i = 0; i < 5; i++) await sendAndReceive(client, 'control');
    await control.stop();
  }

  async stop(): Promise<void> {
    for (const client of this.#clients.splice(0)) client.destroy();
    await this.proxy.close();
    this.echo.stop();
  }
}

/** Sends the text, and returns the next chunk that the client receives. */
export function sendAndReceive(client: Socket, text: string): Promise<string> {
  client.write(text);
  return receiveChunk(client);
}

export async function receiveChunk(client: Socket): Promise<string> {
  const [chunk] = (await once(client, 'data')) as [Buffer];
  return chunk.toString();
}

/** Resolves with the code of the socket's next error. */
export async function nextErrorCode(client: Socket): Promise<string | undefined> {
  const [error] = (await once(client, 'error')) as [NodeJS.ErrnoException];
  return error.code;
}

/** The possible results of a reset. A client with unread data may see a normal end instead of ECONNRESET. */
export const RESET_OUTCOMES = ['ECONNRESET', 'end'];

interface Recording {
  readonly chunks: Buffer[];
  /** Resolves when the connection ends, with `end` or the error code. */
  readonly over: Promise<string>;
}

/** Records everything that the client receives from now on. */
export function recordTraffic(client: Socket): Recording {
  const chunks: Buffer[] = [];
  client.on('data', (chunk: Buffer) => chunks.push(chunk));
  const over = new Promise<string>((resolve) => {
    client.once('end', () => resolve('end'));
    client.once('error', (error: NodeJS.ErrnoException) => resolve(error.code ?? error.message));
  });
  return { chunks, over };
}
