import type { TickMessage } from './tick.message.js';
import { PERIOD_MS } from './nearest-tick.js';
import type { FaultInjector } from './fault-injector.js';
import type { Instance } from './instance.js';
import { log, formatTime } from '../harness/log.js';

/** Tracks the measured ticks, logs their events, and notifies the fault injector when a run starts. */
export class TickTracker {
  private readonly started = new Set<number>();
  private readonly takenOver = new Set<number>();
  /** Ticks that were merged into a later tick, which became due before any instance had completed them. */
  readonly merged = new Set<number>();

  constructor(
    /** The scheduled times of the measured ticks, in ms since the Unix epoch. */
    readonly ticks: readonly number[],
    private readonly faults: FaultInjector,
  ) {}

  get takeovers(): number {
    return this.takenOver.size;
  }

  handleMessage(from: Instance, message: TickMessage): void {
    const { what, tick, count = 1, reason } = message;
    if (what === 'merged') for (let i = 0; i < count; i++) this.merged.add(tick - i * PERIOD_MS);
    const tickNumber = this.ticks.indexOf(tick) + 1;
    if (tickNumber === 0) return;

    if (what === 'started') {
      if (!this.started.has(tick)) log(`tick ${formatTime(tick)}, ${tickNumber} of ${this.ticks.length}`);
      this.started.add(tick);
      this.faults.onRunStarted(from, tickNumber, message);
    }

    if (what === 'takenOver') {
      this.takenOver.add(tick);
      log(`  instance ${from.number} took over tick ${formatTime(tick)}`);
    }

    if (what === 'failed') {
      // Print only the first clause of the error message.
      const [summary] = reason?.split(/[:.] /) ?? [];
      log(`  instance ${from.number} could not write tick ${formatTime(tick)} (${summary})`);
    }
  }
}
