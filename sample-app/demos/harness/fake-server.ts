import { once } from 'node:events';
import { createServer, type Server, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';

/** Stands for somebody else's service, on a port that is free. */
export abstract class StandIn {
  // It closes no idle connection: the next request may be on its way.
  private readonly server: Server = createServer({ keepAliveTimeout: 0 }, ({ url = '' }, response) => {
    void this.answer(url, response);
  });

  protected abstract answer(path: string, response: ServerResponse): Promise<void>;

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
