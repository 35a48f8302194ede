import { once } from 'node:events';
import { createConnection, type Socket } from 'node:net';
import { TcpProxy } from './tcp-proxy.js';
import { Echo } from './echo.js';

/** An echo, a proxy before it, and clients of the proxy. */
export class EchoStage {
  readonly #clients: Socket[] = [];

  private constructor(
    readonly echo: Echo,
    readonly proxy: TcpProxy,
  ) {}

  /** @param protocol what the proxy takes the server for */
  static async start(protocol = 'tcp:'): Promise<EchoStage> {
    const echo = await Echo.start();
    return new EchoStage(echo, await TcpProxy.start(echo.url.replace('tcp:', protocol)));
  }

  async connect(): Promise<Socket> {
    const client = createConnection(Number(new URL(this.proxy.url).port), '127.0.0.1');
    this.#clients.push(client);
    await once(client, 'connect');
    return client;
  }

  /** Settles when what was said before has passed, if nothing holds it: a connection by another proxy takes as long. */
  async passedBy(): Promise<void> {
    const witness = await EchoStage.start();
    const client = await witness.connect();
    for (let turn = 0; turn < 5; turn++) await say(client, 'witness');
    await witness.stop();
  }

  async stop(): Promise<void> {
    for (const client of this.#clients.splice(0)) client.destroy();
    await this.proxy.close();
    this.echo.stop();
  }
}

/** @returns the next chunk that comes back */
export function say(client: Socket, words: string): Promise<string> {
  client.write(words);
  return hear(client);
}

export async function hear(client: Socket): Promise<string> {
  const [chunk] = (await once(client, 'data')) as [Buffer];
  return chunk.toString();
}

/** What ends a connection. */
export async function failure(client: Socket): Promise<string | undefined> {
  const [error] = (await once(client, 'error')) as [NodeJS.ErrnoException];
  return error.code;
}

/** How a connection is over by a reset: who has not read what came before may be told of an end. */
export const OVER = ['ECONNRESET', 'end'];

interface Heard {
  readonly chunks: Buffer[];
  /** Settles when the connection is over: `end`, or the code of what ended it. */
  readonly over: Promise<string>;
}

/** All that a client hears from now on. */
export function overhear(client: Socket): Heard {
  const chunks: Buffer[] = [];
  client.on('data', (chunk: Buffer) => chunks.push(chunk));
  const over = new Promise<string>((resolve) => {
    client.once('end', () => resolve('end'));
    client.once('error', (error: NodeJS.ErrnoException) => resolve(error.code ?? error.message));
  });
  return { chunks, over };
}
