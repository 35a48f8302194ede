import type { LockBackend } from '../../../lib/core/contract/backend.js';
import { systemClock } from '../../../lib/core/time/clock.js';
import { Locker } from '../../../lib/core/index.js';
import { latency } from '../../support/proxy/toxics.js';
import type { TcpProxy } from '../../support/proxy/tcp-proxy.js';
import type { CommandOf } from './commands.js';
import type { ModelClient } from './model-runner.js';
import { ProcessClock } from './process-clock.js';

/** The latency in each direction during a delay fault. */
const LATENCY_MS = 60;

/** A simulated process with a clock that can be stopped, and its own connection to a real backend. */
export class RealClient implements ModelClient {
  readonly clock = new ProcessClock(systemClock);
  readonly locker: Locker;
  isClosing = false;
  /** The timers that end the active faults. */
  readonly #faultTimers = new Set<NodeJS.Timeout>();

  constructor(
    readonly backend: LockBackend,
    /** Undefined if the backend is a file. */
    private readonly proxy: TcpProxy | undefined,
  ) {
    this.locker = new Locker(backend, { clock: this.clock });
  }

  get isRunning(): boolean {
    return this.clock.isRunning;
  }

  get isDead(): boolean {
    return this.clock.isDead;
  }

  /** In real time, a stall of the machine can never be ruled out. */
  hadFaultWithin(): boolean {
    return true;
  }

  /** Pauses the timers of the `Locker` and blocks its network traffic. */
  stop(how: 'stopped' | 'suspended', ms: number): void {
    this.clock.stop(how);
    this.#injectFault(ms, (proxy) => proxy.blackhole('both'));
    this.#after(ms, () => this.resume());
  }

  resume(): void {
    if (!this.isDead) this.clock.resume();
  }

  cut(ms: number, repliesOnly: boolean): void {
    this.#injectFault(ms, (proxy) => proxy.blackhole(repliesOnly ? 'toClient' : 'both'));
  }

  scheduleFault({ effect, ms }: CommandOf<'fault'>): void {
    this.#injectFault(ms, (proxy) => {
      switch (effect) {
        case 'replyLost':
        case 'failsApplied':
          void proxy.dropNextReply();
          return;
        case 'requestLost':
          proxy.freeze();
          return;
        case 'failsNotApplied':
          proxy.cut();
          return;
        case 'down':
          proxy.refuse();
          proxy.cut();
          return;
        default:
          proxy.add(latency({ latencyMs: LATENCY_MS }));
      }
    });
  }

  jump(ms: number): void {
    this.clock.jumpWall(ms);
  }

  /** Simulates a power failure: the connections stay open, so the server does not notice. */
  crash(): void {
    this.clock.kill();
    this.proxy?.blackhole('both');
  }

  async heal(): Promise<void> {
    if (!this.isDead) await this.proxy?.heal();
  }

  /** Frees the timers and the proxy, and the connections that a simulated crash has left open. */
  async end(): Promise<void> {
    for (const timer of this.#faultTimers) clearTimeout(timer);
    await this.proxy?.close();
    if (this.isDead) await this.backend.close?.().catch(() => undefined);
  }

  /** Injects a network fault for `ms`. Faults can overlap, so the proxy is healed only when the last one ends. */
  #injectFault(ms: number, inject: (proxy: TcpProxy) => void): void {
    if (!this.proxy || this.isDead) return;
    inject(this.proxy);
    this.#after(ms, () => {
      if (this.#faultTimers.size === 0) void this.heal();
    });
  }

  #after(ms: number, callback: () => void): void {
    const timer = setTimeout(() => {
      this.#faultTimers.delete(timer);
      callback();
    }, ms);
    this.#faultTimers.add(timer);
  }
}
