import type { LockBackend } from '../../../lib/core/index.js';
import { Locker } from '../../../lib/core/index.js';
import { Contender } from '../processes/contender.js';
import { TcpProxy } from '../proxy/tcp-proxy.js';

/**
 * The base of fixtures with a dedicated server. Tracks lockers, processes and proxies, and closes them in reverse
 * order.
 */
export abstract class ServerFixture {
  readonly #cleanups: (() => Promise<unknown>)[] = [];

  protected constructor(private readonly backendUrl: string) {}

  /** Creates a Locker on its own backend instance, as a separate process would have. */
  protected createLocker(backend: LockBackend): Locker {
    const locker = new Locker(backend);
    this.#cleanups.push(() => locker.close({ drain: 0 }));
    return locker;
  }

  async contender(url = this.backendUrl): Promise<Contender> {
    const contender = await Contender.start(url);
    this.#cleanups.push(() => contender.kill());
    return contender;
  }

  async proxy(): Promise<TcpProxy> {
    const proxy = await TcpProxy.start(this.backendUrl);
    this.#cleanups.push(() => proxy.close());
    return proxy;
  }

  /** Closes everything in reverse order of creation, so that a client closes before the proxy that it uses. */
  protected async closeClients(): Promise<void> {
    for (const cleanup of this.#cleanups.splice(0).reverse()) await cleanup();
  }
}
