import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import type { Socket } from 'node:net';
import { setImmediate } from 'node:timers/promises';
import { jest } from '@jest/globals';
import { Cron, ScheduleModule } from '@nestjs/schedule';
import { type LockBackend, Locked, LockService } from 'nestjs-locked';
import { backendFromUrl } from '../clients/backend-from-url.js';
import { Gate } from '../gate.js';
import { boot } from './application.js';

export const TEN_MINUTES = 10 * 60_000;
const OBSERVED_MS = 3 * TEN_MINUTES;
const STEP_MS = 1_000;

/**
 * - `everything`: the calls of the backend's methods, and all bytes on any connection.
 * - `requests`: only those calls, for a backend whose connection or session needs traffic of its own.
 */
type Traffic = 'everything' | 'requests';

/**
 * Runs an application's daily job once, for long enough to send heartbeats, and then watches the process on a fake clock.
 *
 * @returns the longest time without traffic, up to ten minutes
 */
export async function measureSilence(url: string, traffic: Traffic): Promise<number> {
  const sockets: Socket[] = [];
  const onSocket = (message: unknown) => void sockets.push((message as { socket: Socket }).socket);
  const countBytes = () => sockets.reduce((sum, { bytesWritten }) => sum + bytesWritten, 0);
  subscribe('net.client.socket', onSocket);
  jest.useFakeTimers({
    advanceTimers: true,
    doNotFake: ['nextTick', 'queueMicrotask', 'setImmediate', 'clearImmediate'],
  });

  try {
    const backend = await backendFromUrl(url);
    const requests = new RequestCounter(backend);
    const count = () => requests.count + (traffic === 'everything' ? countBytes() : 0);

    const step = async (): Promise<void> => {
      await requests.untilAnswered();
      // A session would expire if the clock ran ahead of the server's replies.
      if (traffic === 'requests') await requests.pingUncounted();
      jest.advanceTimersByTime(STEP_MS);
      await setImmediate();
    };

    const end = new Gate();
    const app = await startApplication(backend, end);

    try {
      const run = app.get(LockService).runJob('report');
      await Promise.race([end.entered, run]);
      while (!requests.hasHeartbeat) await step();
      end.open();
      await run;

      return await findLongestSilence(step, count);
    } finally {
      await app.close();
      await backend.close?.();
    }
  } finally {
    jest.useRealTimers();
    unsubscribe('net.client.socket', onSocket);
  }
}

function startApplication(backend: LockBackend, end: Gate) {
  class Report {
    @Cron(`0 ${(new Date().getUTCHours() + 12) % 24} * * *`, { timeZone: 'UTC' })
    @Locked('report', { once: 'tick' })
    async write(): Promise<void> {
      await end.pass();
    }
  }

  // The manual advises a long timeout for a database that scales to zero.
  return boot({ imports: [ScheduleModule.forRoot()], providers: [Report] }, { backend, operationTimeout: '1m' });
}

async function findLongestSilence(step: () => Promise<void>, count: () => number): Promise<number> {
  let [longestMs, silentMs] = [0, 0];

  for (let time = 0; time < OBSERVED_MS && longestMs < TEN_MINUTES; time += STEP_MS) {
    const before = count();
    await step();
    silentMs = count() === before ? silentMs + STEP_MS : 0;
    longestMs = Math.max(longestMs, silentMs);
  }

  return longestMs;
}

class RequestCounter {
  count = 0;
  hasHeartbeat = false;
  readonly pingUncounted: () => Promise<void>;
  readonly #replies: Promise<unknown>[] = [];

  constructor(backend: LockBackend) {
    this.pingUncounted = backend.ping.bind(backend);
    for (const name of ['acquire', 'inspect', 'ping']) this.#watch(backend, name);
    for (const name of ['read', 'replace']) this.#watch(backend.marks!, name);
  }

  async untilAnswered(): Promise<void> {
    while (this.#replies.length > 0) {
      await Promise.allSettled(this.#replies.splice(0));
      await setImmediate();
    }
  }

  #watch(target: object, name: string): void {
    const method = Reflect.get(target, name) as (...args: unknown[]) => Promise<unknown>;

    Reflect.set(target, name, (...args: unknown[]) => {
      const reply = method.apply(target, args);
      this.count++;
      this.hasHeartbeat ||= name === 'replace' && String(args[0]).startsWith('nestjs-locked#heartbeat');
      this.#replies.push(reply);
      return reply;
    });
  }
}
