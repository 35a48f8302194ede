/* The wording of locks and holders in log lines. All text that comes from users or other processes is escaped. */

import type { HolderInfo } from './lock-info.js';
import { escapeInvisible, quote } from '../util/record-text.js';

/** Returns a short duration, such as `850 ms`, `12.5 s`, `4 min` or `3.2 h`. */
export function formatDuration(ms: number): string {
  if (ms < 1_000) return `${String(Math.round(ms))} ms`;
  const [size, unit] = ms < 120_000 ? [1_000, 's'] : ms < 7_200_000 ? [60_000, 'min'] : [3_600_000, 'h'];
  return `${String(Number((ms / size).toFixed(1)))} ${unit}`;
}

/** Names the code that uses a lock: its method, or else its label. */
export function describeCaller({ method, label }: Partial<Pick<HolderInfo, 'method' | 'label'>>): string {
  if (method) return escapeInvisible(method);
  return label ? `the call ${quote(label)}` : 'a call';
}
