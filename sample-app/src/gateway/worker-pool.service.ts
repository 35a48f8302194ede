import { setTimeout } from 'node:timers/promises';
import { type BeforeApplicationShutdown, Injectable, ServiceUnavailableException } from '@nestjs/common';
import { type ClientProxy, ClientProxyFactory, Transport } from '@nestjs/microservices';
import { firstValueFrom, timeout } from 'rxjs';

/** Longer than a worker's wait for a lock (15 s), so that the worker's own timeout error arrives first. */
const REPLY_TIMEOUT_MS = 20_000;
/** The maximum time for which a request is retried on other workers. */
const RETRY_TIMEOUT_MS = 20_000;

/**
 * Sends requests to the order workers, round-robin. If a worker dies, the request is retried on the next one. This is
 * safe because orders are idempotent.
 */
@Injectable()
export class WorkerPool implements BeforeApplicationShutdown {
  private readonly workers: ClientProxy[] = [];
  private readonly replies = new Set<Promise<unknown>>();
  private nextIndex = 0;

  add(host: string, port: number): void {
    this.workers.push(ClientProxyFactory.create({ transport: Transport.TCP, options: { host, port } }));
  }

  async send<T>(pattern: string, message: unknown): Promise<T> {
    const deadline = performance.now() + RETRY_TIMEOUT_MS;
    for (;;) {
      const worker = this.workers[this.nextIndex++ % this.workers.length];
      if (!worker) throw new ServiceUnavailableException('No worker is available.');
      const reply = firstValueFrom(worker.send<T>(pattern, message).pipe(timeout(REPLY_TIMEOUT_MS)));
      this.replies.add(reply);
      try {
        return await reply;
      } catch (error) {
        // Connection errors and timeouts are Error instances. An error thrown by a worker arrives as a plain object,
        // and is not retried.
        if (!(error instanceof Error)) throw new ServiceUnavailableException(error);
        if (performance.now() > deadline) throw new ServiceUnavailableException('No worker is responding.');
        await setTimeout(10);
      } finally {
        this.replies.delete(reply);
      }
    }
  }

  /** Refuses new requests and waits for the open ones. After this hook, NestJS closes the worker in this process. */
  async beforeApplicationShutdown(): Promise<void> {
    const workers = this.workers.splice(0);
    await Promise.allSettled(this.replies);
    for (const worker of workers) await worker.close();
  }
}
