import type { ServerResponse } from 'node:http';
import { FakeServer } from '../harness/fake-server.js';

/** A fake bank. It accepts every payout immediately, unless it was told to ignore the request. */
export class Bank extends FakeServer {
  private onIgnored: (() => void) | undefined;

  /** Makes the bank never respond to its next request. Resolves when that request has arrived. */
  ignoreNextRequest(): Promise<void> {
    return new Promise((resolve) => (this.onIgnored = resolve));
  }

  protected handle(_path: string, response: ServerResponse): Promise<void> {
    if (this.onIgnored) this.onIgnored();
    else response.end();
    this.onIgnored = undefined;
    return Promise.resolve();
  }
}
