import { once } from 'node:events';
import { createServer, type AddressInfo, type Server, type Socket } from 'node:net';

/** A server that echoes every chunk, and records the data it has read and its open sockets. */
export class EchoServer {
  readonly received: string[] = [];
  readonly sockets = new Set<Socket>();

  private constructor(private readonly listener: Server) {
    listener.on('connection', (socket) => {
      this.sockets.add(socket.setNoDelay(true));
      socket.on('error', () => undefined).once('close', () => this.sockets.delete(socket));
      socket.on('data', (chunk: Buffer) => {
        this.received.push(chunk.toString());
        socket.write(chunk);
      });
    });
  }

  static async start(): Promise<EchoServer> {
    const listener = createServer().listen(0, '127.0.0.1');
    await once(listener, 'listening');
    return new EchoServer(listener);
  }

  get url(): string {
    return `tcp://user:secret@127.0.0.1:${(this.listener.address() as AddressInfo).port}/path`;
  }

  stop(): void {
    this.listener.close();
    for (const socket of this.sockets) socket.destroy();
  }
}
