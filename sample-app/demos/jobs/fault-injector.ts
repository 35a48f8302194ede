import type { TickNews } from '../processes/tick.news.js';
import { LEASE_MS } from '../../app/shop/shop.module.js';
import type { Fleet } from './fleet.js';
import type { Instance } from './instance.js';
import { nameOf } from './report.js';
import { say, timeOf } from '../harness/say.js';

/** Beyond the lease that it had, and over before the next tick. */
const PAUSE_MS = 1.5 * LEASE_MS;

/** What happens at the tick of that number. Between two accidents there is a quiet one. */
function accidentAt(number: number): 'killed' | 'stopped' | undefined {
  if (number % 4 === 2) return 'killed';
  return number % 4 === 0 ? 'stopped' : undefined;
}

/** They strike who is in the middle of a tick under a lock: the first one of each way. */
export class Accidents {
  private readonly struck = new Set<string>();
  /** Killed, or standing still. */
  private readonly away = new Set<Instance>();
  private readonly underWay: Promise<void>[] = [];

  constructor(private readonly fleet: Fleet) {}

  /** An instance has begun with the tick of that number: if it is time for an accident, it has one. */
  strike(instance: Instance, number: number, { way, tick }: TickNews): void {
    const accident = accidentAt(number);
    const run = `${way} ${number}`;
    if (!accident || way === 'unlocked' || this.struck.has(run)) return;
    this.struck.add(run);
    say(`  instance ${instance.number} was ${accident} in the middle of tick ${timeOf(tick)} (${nameOf(way)})`);
    // It may do the job in two ways at once: then one accident is enough for both.
    if (this.away.has(instance)) return;
    this.away.add(instance);
    const accidentOver = accident === 'killed' ? this.fleet.restart(instance) : instance.pause(PAUSE_MS);
    const back = accidentOver.finally(() => this.away.delete(instance));
    // What goes wrong is told at the end.
    back.catch(() => undefined);
    this.underWay.push(back);
  }

  /** @throws Error when an instance could not be started anew */
  async end(): Promise<void> {
    await Promise.all(this.underWay);
  }
}
