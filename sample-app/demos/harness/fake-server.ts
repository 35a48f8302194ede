import { once } from 'node:events';
import { createServer, type Server, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';

/** Simulates a third-party HTTP API on a free local port. */
export abstract class FakeServer {
  // Keep idle connections open. Closing one could race with the client's next request.
  private readonly server: Server = createServer({ keepAliveTimeout: 0 }, ({ url = '' }, response) => {
    void this.handle(url, response);
  });

  protected abstract handle(path: string, response: ServerResponse): Promise<void>;

  async open(): Promise<void> {
    await once(this.server.listen(0, '127.0.0.1'), 'listening');
  }

  get url(): string {
    return `http://127.0.0.1:${(this.server.address() as AddressInfo).port}`;
  }

  close(): void {
    this.server.close();
    this.server.closeAllConnections();
  }
}
