import { type BeforeApplicationShutdown, Injectable, ServiceUnavailableException } from '@nestjs/common';
import { TimeoutError } from 'rxjs';
import { withTimeout } from '../with-timeout.js';
import { WorkerClient } from './worker.client.js';

/**
 * Longer than a worker's wait for a lock (15 s), so that the worker's own timeout error arrives first. An order with
 * several waits or a slow payment can finish after this time, which is safe only because orders are idempotent.
 */
const REPLY_TIMEOUT_MS = 20_000;

/**
 * Sends requests to the workers, round-robin. If a worker is full or its connection fails, the next one gets the
 * request, which is safe because orders are idempotent. The pool has no queue: if no worker is left, it refuses.
 *
 * A silent worker is skipped until it answers its probe, unless no other worker is reachable.
 */
@Injectable()
export class WorkerPool implements BeforeApplicationShutdown {
  private readonly workers: WorkerClient[] = [];
  private readonly replies = new Set<Promise<unknown>>();
  private turn = 0;
  private isClosing = false;

  add(host: string, port: number): void {
    this.workers.push(new WorkerClient(host, port));
  }

  /** @throws ServiceUnavailableException if no worker has handled the request, or if its outcome is unknown */
  async send<T>(pattern: string, message: unknown): Promise<T> {
    let hasFullWorker = false;
    for (const worker of this.listInTurn()) {
      // A full worker will soon have room, so a quick refusal is better than a wait for a silent one.
      if (this.isClosing || (hasFullWorker && worker.isSilent)) break;

      if (worker.isFull) {
        hasFullWorker = true;
        continue;
      }

      const reply = withTimeout(worker.send<T>(pattern, message), REPLY_TIMEOUT_MS);
      this.replies.add(reply);

      try {
        return await reply;
      } catch (error) {
        // Sending the request again would add to the load of a shop that is already slow.
        if (error instanceof TimeoutError) throw new ServiceUnavailableException('The worker is not responding.');
        // An error that the worker has thrown arrives as plain data. Only a connection error has a stack.
        if (!(error as Error).stack) throw new ServiceUnavailableException(error);
      } finally {
        this.replies.delete(reply);
      }
    }

    throw new ServiceUnavailableException('All workers are busy or unreachable.');
  }

  /** @throws ServiceUnavailableException unless at least one worker is healthy */
  async checkHealth(): Promise<void> {
    if (this.isClosing) throw new ServiceUnavailableException('The shop is shutting down.');

    try {
      await Promise.any(this.workers.map((worker) => worker.checkHealth()));
    } catch (cause) {
      throw new ServiceUnavailableException('No worker is healthy.', { cause });
    }
  }

  /** Refuses new requests and waits for the open ones. After this hook, NestJS closes the worker in this process. */
  async beforeApplicationShutdown(): Promise<void> {
    this.isClosing = true;
    await Promise.allSettled(this.replies);
    for (const worker of this.workers) await worker.close();
  }

  /** Returns the workers in the order in which to try them. The one that has been silent the longest is last. */
  private listInTurn(): WorkerClient[] {
    const responsive = this.workers.filter((worker) => !worker.isSilent);
    const silent = this.workers.filter((worker) => worker.isSilent).sort((a, b) => b.silentSince - a.silentSince);
    if (responsive.length === 0) return silent;
    const first = this.turn++ % responsive.length;
    return [...responsive.slice(first), ...responsive.slice(0, first), ...silent];
  }
}
