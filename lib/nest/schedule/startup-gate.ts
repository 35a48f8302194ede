/* A job that a startup hook creates may need modules that start later. Its catch-up waits for them, or it would consume the tick. */

import type { Locker } from '../../core/locker.js';

const startups = new WeakMap<Locker, Promise<void>>();

/** @returns the function that ends the startup */
export function beginStartup(lockers: readonly Locker[]): () => void {
  let end!: () => void;
  const ended = new Promise<void>((resolve) => (end = resolve));
  for (const locker of lockers) startups.set(locker, ended);
  return end;
}

/** Resolves at once unless the application's startup hooks are running. */
export async function untilStarted(locker: Locker): Promise<void> {
  await startups.get(locker);
}
