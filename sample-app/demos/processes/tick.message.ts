import type { TickEvent } from 'nestjs-locked';
import { tellParent } from './parent.js';
import type { Way } from '../../app/reports/report.entity.js';

/** What an instance tells of a tick: that it has begun with it, or what the locks tell on `nestjs-locked:tick`. */
export interface TickNews {
  readonly what: 'begun' | TickEvent['what'];
  readonly way: Way;
  /** When it was due, in ms since 1970. */
  readonly tick: number;
  /** How many ticks it is about, this one and those before it. Absent: one. */
  readonly count?: number | undefined;
  /** Why it has failed. */
  readonly reason?: string | undefined;
}

export async function tellNews(news: TickNews): Promise<void> {
  await tellParent(news);
}
