import type { TickNews } from '../processes/tick.news.js';
import { PERIOD_MS } from '../baselines/tick-by-clock.js';
import type { Accidents } from './accidents.js';
import type { Instance } from './instance.js';
import { say, timeOf } from '../harness/say.js';

/** The ticks that count: tells what happens at them, and has the accidents happen. */
export class Course {
  private readonly begun = new Set<number>();
  private readonly takenOver = new Set<number>();
  /** In the place of each of these the next one was done: it was due before anybody had done this one. */
  readonly merged = new Set<number>();

  constructor(
    /** When they are due, in ms since 1970. */
    readonly ticks: readonly number[],
    private readonly accidents: Accidents,
  ) {}

  get takeOvers(): number {
    return this.takenOver.size;
  }

  hear(from: Instance, news: TickNews): void {
    const { what, tick, count = 1, reason } = news;
    if (what === 'merged') for (let i = 0; i < count; i++) this.merged.add(tick - i * PERIOD_MS);
    const number = this.ticks.indexOf(tick) + 1;
    if (number === 0) return;
    if (what === 'begun') {
      if (!this.begun.has(tick)) say(`tick ${timeOf(tick)}, ${number} of ${this.ticks.length}`);
      this.begun.add(tick);
      this.accidents.strike(from, number, news);
    }
    if (what === 'takenOver') {
      this.takenOver.add(tick);
      say(`  instance ${from.number} has taken over tick ${timeOf(tick)}`);
    }
    if (what === 'failed') {
      // Its first words are enough here.
      const [why] = reason?.split(/[:.] /) ?? [];
      say(`  instance ${from.number} was kept from writing tick ${timeOf(tick)} (${why})`);
    }
  }
}
