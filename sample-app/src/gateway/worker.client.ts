import { type ClientProxy, ClientProxyFactory, Transport } from '@nestjs/microservices';
import { retry, type Subscription, timer } from 'rxjs';
import { CHECK_HEALTH, PROBE } from '../messages.js';
import { withTimeout } from '../with-timeout.js';

/**
 * The capacity of one worker. Keep it below the `maxConcurrentMessages` of NestJS (1,000), beyond which requests would
 * queue unseen in the TCP connection.
 */
export const MAX_OPEN_REQUESTS = 500;
/** A request counts as open even after its buyer has got a timeout. After this time, it is considered lost. */
const LOST_AFTER_MS = 120_000;
const HEALTH_TIMEOUT_MS = 5_000;
/** A worker gets a probe if it has a request, and returns no result for this long. */
export const PROBE_AFTER_MS = 2_000;
const PROBE_RETRY_MS = 1_000;

/**
 * The gateway's connection to one worker. It connects on demand, also after the worker has restarted.
 *
 * A worker that returns no result for `PROBE_AFTER_MS` gets a probe, which touches no server. `WorkerPool` skips the worker
 * until it answers. Requests that a frozen worker already has still wait for it.
 */
export class WorkerClient {
  private readonly client: ClientProxy;
  private openRequests = 0;
  private results = 0;
  private probe: { readonly sentAt: number; readonly subscription: Subscription } | undefined;

  constructor(host: string, port: number) {
    this.client = ClientProxyFactory.create({ transport: Transport.TCP, options: { host, port } });
  }

  get isFull(): boolean {
    return this.openRequests >= MAX_OPEN_REQUESTS;
  }

  /** Whether the worker has yet to answer a probe. It may be frozen. */
  get isSilent(): boolean {
    return this.probe !== undefined;
  }

  /** When the unanswered probe was first sent, or `Infinity` if there is none. */
  get silentSince(): number {
    return this.probe?.sentAt ?? Infinity;
  }

  async send<T>(pattern: string, message: unknown): Promise<T> {
    const resultsBefore = this.results;
    const watchdog = timer(PROBE_AFTER_MS).subscribe(() => {
      // A worker that has finished other requests in the meantime is only slow.
      if (this.results === resultsBefore) this.startProbe();
    });
    this.openRequests++;

    try {
      const result = await withTimeout(this.client.send<T>(pattern, message), LOST_AFTER_MS);
      this.results++;
      return result;
    } finally {
      this.openRequests--;
      watchdog.unsubscribe();
    }
  }

  /** Also asks a full worker, because a load balancer must not remove a shop that is only busy. */
  async checkHealth(): Promise<void> {
    await withTimeout(this.client.send(CHECK_HEALTH, {}), HEALTH_TIMEOUT_MS);
  }

  async close(): Promise<void> {
    this.endProbe();
    await this.client.close();
  }

  /** A probe has no timeout, because a frozen worker answers it when it resumes. It is repeated if it fails. */
  private startProbe(): void {
    if (this.isSilent) return;
    const answer = this.client.send(PROBE, {}).pipe(retry({ delay: PROBE_RETRY_MS }));
    this.probe = { sentAt: performance.now(), subscription: answer.subscribe(() => this.endProbe()) };
  }

  private endProbe(): void {
    this.probe?.subscription.unsubscribe();
    this.probe = undefined;
  }
}
