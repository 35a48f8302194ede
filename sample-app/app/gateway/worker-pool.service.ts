import { setTimeout } from 'node:timers/promises';
import { Injectable, type OnApplicationShutdown, ServiceUnavailableException } from '@nestjs/common';
import { ConfigService } from '@nestjs/config';
import { type ClientProxy, ClientProxyFactory, Transport } from '@nestjs/microservices';
import { firstValueFrom, timeout } from 'rxjs';
import type { Environment } from '../shop/environment.js';

/** Longer than a worker's wait for a lock (15 s), so that the worker's own timeout error arrives first. */
const REPLY_TIMEOUT_MS = 20_000;
/** The maximum time for which a request is retried on other workers. */
const RETRY_TIMEOUT_MS = 20_000;

/**
 * Sends requests to the order workers, round-robin. If a worker dies, the request is retried on the next one. This is
 * safe because orders are idempotent.
 */
@Injectable()
export class WorkerPool implements OnApplicationShutdown {
  private readonly workers: readonly ClientProxy[];
  private nextIndex = 0;

  constructor(config: ConfigService<Environment, true>) {
    const ports: readonly number[] = config.get('WORKER_PORTS');
    this.workers = ports.map((port) =>
      ClientProxyFactory.create({ transport: Transport.TCP, options: { host: '127.0.0.1', port } }),
    );
  }

  async send<T>(pattern: string, message: unknown): Promise<T> {
    const deadline = performance.now() + RETRY_TIMEOUT_MS;
    for (;;) {
      const worker = this.workers[this.nextIndex++ % this.workers.length];
      if (!worker) throw new ServiceUnavailableException('No worker is configured.');
      try {
        return await firstValueFrom(worker.send<T>(pattern, message).pipe(timeout(REPLY_TIMEOUT_MS)));
      } catch (error) {
        // Connection errors and timeouts are Error instances. An error thrown by a worker arrives as a plain object,
        // and is not retried.
        if (!(error instanceof Error)) throw new ServiceUnavailableException(error);
        if (performance.now() > deadline) throw new ServiceUnavailableException('No worker is responding.');
        await setTimeout(10);
      }
    }
  }

  onApplicationShutdown(): void {
    for (const worker of this.workers) void worker.close();
  }
}
