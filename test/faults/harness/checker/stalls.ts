import type { Violation } from './rule.js';

/** The most timing checks that machine stalls may excuse in one run. */
export const MAX_STALL_EXCUSES = 20;

/** A run in which too many checks were excused proves nothing, so it fails. */
export function tooManyStalls(excused: number): Violation[] {
  if (excused <= MAX_STALL_EXCUSES) return [];
  const description = `machine stalls excused ${excused} timing checks, and the limit is ${MAX_STALL_EXCUSES}. Use a less busy machine`;
  return [{ rule: 'stalls', description }];
}
