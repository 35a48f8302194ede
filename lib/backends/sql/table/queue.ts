import { ENTRY_END } from './lock-row.js';

/** Whether this owner of a row has room behind it for those who wait. */
export function hasQueue(owner: string): boolean {
  return owner.endsWith(ENTRY_END);
}

/** How many wait before this one, who is the last if its name is not there yet; −1: the key was granted to it. */
export function countWaitersAhead(name: string, owner: string): number {
  // Behind the last end there is nobody.
  const names = owner.split(ENTRY_END).slice(0, -1);
  const place = names.indexOf(name);
  return (place < 0 ? names.length : place) - 1;
}
