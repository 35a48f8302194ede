import type { TickEvent } from 'nestjs-locked';
import { sendToParent } from '../harness/parent.js';
import type { Variant } from './service/report.entity.js';

/** Tells the demo runner that a run has started, or forwards an event from the `nestjs-locked:tick` channel. */
export interface TickMessage {
  readonly what: 'started' | TickEvent['what'];
  readonly variant: Variant;
  /** The scheduled time, in ms since the Unix epoch. */
  readonly tick: number;
  /** The number of consecutive ticks that the event covers, ending with `tick`. Defaults to 1. */
  readonly count?: number | undefined;
  /** The error message of a failed run. */
  readonly reason?: string | undefined;
}

export async function sendTickMessage(message: TickMessage): Promise<void> {
  await sendToParent(message);
}
