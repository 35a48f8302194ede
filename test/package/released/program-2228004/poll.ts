import { setTimeout as sleep } from 'node:timers/promises';

/** Calls `find` until it returns a value. */
export async function poll<T>(description: string, find: () => Promise<T | undefined> | T | undefined): Promise<T> {
  const deadline = Date.now() + 30_000;
  while (Date.now() < deadline) {
    const found = await find();
    if (found !== undefined) return found;
    await sleep(20);
  }
  throw new Error(`Timed out while waiting for ${description}.`);
}
