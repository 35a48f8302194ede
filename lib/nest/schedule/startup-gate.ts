/*
 * Delays the catch-up (the run of a missed tick) of a job that a startup hook creates, until the startup has ended. The
 * job may need modules that start later. If it failed without them, its tick would not run again.
 */

import type { Locker } from '../../core/locker.js';

const startups = new WeakMap<Locker, Promise<void>>();

/** @returns the function that ends the startup */
export function beginStartup(lockers: readonly Locker[]): () => void {
  const { promise: ended, resolve: end } = Promise.withResolvers<void>();
  for (const locker of lockers) startups.set(locker, ended);
  return end;
}

/** Resolves at once unless the application's startup hooks are running. */
export async function untilStarted(locker: Locker): Promise<void> {
  await startups.get(locker);
}
