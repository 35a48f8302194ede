import { readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { ignoreErrors } from '../../core/util/ignore-errors.js';
import { parseStat } from './process-stat.js';

/**
 * Returns the process groups of a session that have a running process, except the session leader's own group. Programs
 * such as `timeout`, and shells with job control, create such groups. Returns none without Linux's /proc.
 *
 * The scan is synchronous, because it also has to work in an `exit` listener.
 */
export function findOtherGroups(sessionId: number): number[] {
  // The /proc of another PID namespace numbers the processes differently.
  if (ignoreErrors(() => readlinkSync('/proc/self')) !== String(process.pid)) return [];
  const groups = new Set<number>();

  for (const pid of readdirSync('/proc').filter((name) => /^\d+$/.test(name))) {
    // The read fails if the process has just exited, or if /proc hides the processes of other users.
    const text = ignoreErrors(() => readFileSync(`/proc/${pid}/stat`, 'utf8'));
    if (text === undefined) continue;
    const { session, group, hasExited } = parseStat(text);
    if (session === sessionId && group !== sessionId && !hasExited) groups.add(group);
  }

  return [...groups];
}
