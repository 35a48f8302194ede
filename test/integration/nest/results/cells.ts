import type { Caller } from './callers/caller.js';
import { type Lock, LOCKS } from './locks.js';
import { type Result, RESULTS } from './results.js';

export interface Cell {
  readonly result: Result;
  readonly lock: Lock;
  readonly caller: Caller;
}

export const dropsResult = ({ role }: Caller): boolean => role === 'listener' || role === 'job';

/** Whether the decorator on the body is `@Locked` without `once: 'tick'`. */
export const isLockedMethod = ({ lock, caller }: Cell): boolean =>
  lock.name === '@Locked on a service' || (lock.name === '@Locked on a handler' && caller.role !== 'job');

/** Whether the lock can last longer than the method's Promise, unlike that of `using()`, `once()` or a job. */
export const followsResult = (cell: Cell): boolean => isLockedMethod(cell) || cell.lock.name === '@UseLock';

export const isNodeStream = ({ kind }: Result): boolean => kind === 'Node stream' || kind === 'StreamableFile';

/** A stream that nobody reads keeps the lock of a `@Locked` method, so the next call would only wait. */
const leavesStreamUnread = (cell: Cell): boolean =>
  dropsResult(cell.caller) && isLockedMethod(cell) && isNodeStream(cell.result);

const isRefusedAtStartup = ({ result, lock, caller }: Cell): boolean =>
  caller.name === 'SSE' && lock.name === '@UseLock' && result.form === 'async';

/** Returns the combinations that a program can have, and whose calls end. */
export function listCells(caller: Caller): Cell[] {
  const locks = LOCKS.filter(({ name }) => caller.locks?.includes(name) ?? true);
  const results = RESULTS.filter(({ kind }) => caller.kinds.includes(kind));
  const cells = locks.flatMap((lock) => results.map((result) => ({ result, lock, caller })));
  return cells.filter((cell) => !leavesStreamUnread(cell) && !isRefusedAtStartup(cell));
}
