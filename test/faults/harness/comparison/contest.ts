import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { TcpProxy } from '../../../support/proxy/tcp-proxy.js';
import { type RedisServer, startRedis } from '../../../support/servers/redis-server.js';
import { RegisterServer } from '../workload/register-server.js';
import type { Library } from './library.js';
import type { HarnessReply, WorkerMessage } from './messages.js';
import type { ObservedHold } from './observations.js';
import { LONG_HOLD_MS, PROCESSES } from './settings.js';

const ENTRY = fileURLToPath(new URL('worker.entry.js', import.meta.url));

/** The worker processes of one library, their Redis server, and the counters that they compete for. */
export class Contest {
  readonly registers = new RegisterServer();
  readonly holds: ObservedHold[] = [];
  /** The hold that `prolongNextHold()` selected, once it has been granted. */
  longHold: ObservedHold | undefined;
  /** Runs once, after the long holder has sent a write and before that write is applied. */
  beforeNextWrite: (() => Promise<void>) | undefined;
  /** Whether the library issues fencing tokens. */
  hasSeenTokens = false;
  readonly #workers: ChildProcess[] = [];
  #prolongsNextHold = false;

  /** @param proxies one for each worker, by slot */
  private constructor(
    readonly library: Library,
    readonly server: RedisServer,
    readonly proxies: readonly TcpProxy[],
    private readonly seed: number,
  ) {}

  static async start(library: Library, seed: number): Promise<Contest> {
    const server = await startRedis();
    // Every library connects as the administrator, so that no access rule can reject its keys or commands.
    const proxies = await Promise.all(Array.from({ length: PROCESSES }, () => TcpProxy.start(server.adminUrl)));
    const contest = new Contest(library, server, proxies, seed);
    for (const slot of proxies.keys()) contest.startWorker(slot);
    return contest;
  }

  startWorker(slot: number): void {
    const args = [this.library.name, this.proxies[slot]!.url, String(this.seed + slot)];
    const worker = fork(ENTRY, args, { execArgv: [] });
    this.#workers[slot] = worker;
    let hold: ObservedHold;
    worker.on('message', (message: WorkerMessage) => {
      if (message.op === 'granted') this.holds.push((hold = { slot, checks: [] }));
      // Sending fails if a fault has killed the worker in the meantime.
      void this.#answer(message, hold).then((reply) => worker.send(reply, () => undefined));
    });
  }

  prolongNextHold(): void {
    this.longHold = undefined;
    this.#prolongsNextHold = true;
  }

  signal(slot: number, signal: NodeJS.Signals): void {
    this.#workers[slot]!.kill(signal);
  }

  async stop(): Promise<void> {
    const running = this.#workers.filter(({ exitCode, signalCode }) => exitCode === null && signalCode === null);
    const exits = running.map((worker) => once(worker, 'exit'));
    for (const worker of running) for (const signal of ['SIGTERM', 'SIGCONT'] as const) worker.kill(signal);
    await Promise.all(exits);
    await Promise.all(this.proxies.map((proxy) => proxy.close()));
    await this.server.stop();
  }

  async #answer(message: WorkerMessage, hold: ObservedHold): Promise<HarnessReply> {
    switch (message.op) {
      case 'granted':
        if (!this.#prolongsNextHold) return { holdMs: 0 };
        this.#prolongsNextHold = false;
        this.longHold = hold;
        return { holdMs: LONG_HOLD_MS };
      case 'access': {
        hold.checks.push(message.checkedAt);
        this.hasSeenTokens ||= message.requests.some(({ token }) => token !== undefined);
        const delay = this.beforeNextWrite;
        if (delay && hold === this.longHold && message.requests.some(({ value }) => value !== undefined)) {
          this.beforeNextWrite = undefined;
          await delay();
        }
        return { replies: message.requests.map((request) => this.registers.serve(request)) };
      }
      case 'finished':
        hold.wasTold = message.wasTold;
        return {};
    }
  }
}
