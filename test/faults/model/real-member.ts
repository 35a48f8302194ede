import type { LockBackend } from '../../../lib/core/contract/backend.js';
import { systemClock } from '../../../lib/core/util/clock.js';
import { Locker } from '../../../lib/core/index.js';
import { latency } from '../../support/proxy/toxics.js';
import type { TcpProxy } from '../../support/proxy/tcp-proxy.js';
import type { CommandOf } from './commands.js';
import type { Actor } from './play.js';
import { ProcessClock } from './process-clock.js';

/** How long each way everything takes while something is late. */
const LATE_MS = 60;

/** A Locker as a process would have it: time that can stop, and a link of its own to a real server. */
export class RealMember implements Actor {
  readonly clock = new ProcessClock(systemClock);
  readonly locker: Locker;
  isClosing = false;
  /** What ends its faults. */
  readonly #ends = new Set<NodeJS.Timeout>();

  constructor(
    readonly backend: LockBackend,
    /** None: the store is a file. */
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

  /** In real time something always may have been. */
  isTroubledWithin(): boolean {
    return true;
  }

  /** Nothing of its core runs, and nothing reaches it. */
  stop(how: 'stopped' | 'suspended', ms: number): void {
    this.clock.stop(how);
    this.#during(ms, (proxy) => proxy.blackhole('both'));
    this.#after(ms, () => this.resume());
  }

  resume(): void {
    if (!this.isDead) this.clock.go();
  }

  cut(ms: number, repliesOnly: boolean): void {
    this.#during(ms, (proxy) => proxy.blackhole(repliesOnly ? 'toClient' : 'both'));
  }

  plan({ fate, ms }: CommandOf<'fault'>): void {
    this.#during(ms, (proxy) => {
      switch (fate) {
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
          proxy.add(latency({ latencyMs: LATE_MS }));
      }
    });
  }

  jump(ms: number): void {
    this.clock.jumpWall(ms);
  }

  /** As by a power cut: the server hears nothing of it. */
  crash(): void {
    this.clock.kill();
    this.proxy?.blackhole('both');
  }

  async heal(): Promise<void> {
    if (!this.isDead) await this.proxy?.heal();
  }

  /** What a killed process leaves open in this one. */
  async end(): Promise<void> {
    for (const timer of this.#ends) clearTimeout(timer);
    await this.proxy?.close();
    if (this.isDead) await this.backend.close?.().catch(() => undefined);
  }

  /** Faults overlap: the last one that ends heals all. */
  #during(ms: number, begin: (proxy: TcpProxy) => void): void {
    if (!this.proxy || this.isDead) return;
    begin(this.proxy);
    this.#after(ms, () => {
      if (this.#ends.size === 0) void this.heal();
    });
  }

  #after(ms: number, end: () => void): void {
    const timer = setTimeout(() => {
      this.#ends.delete(timer);
      end();
    }, ms);
    this.#ends.add(timer);
  }
}
