/** A server or a client process that takes too long to start or to warm up for each case to have its own. */
interface Resource {
  stop(): Promise<void>;
}

const resources = new Map<string, Promise<Resource>>();

/** Starts a resource on its first use, and keeps it until {@link stopShared}. */
export function share<T extends Resource>(name: string, start: () => Promise<T>): Promise<T> {
  if (!resources.has(name)) resources.set(name, start());
  return resources.get(name) as Promise<T>;
}

/** Stops all shared resources, in the reverse order of their start. */
export async function stopShared(): Promise<void> {
  // A failed start has already failed the case that needed the resource.
  const starts = await Promise.allSettled([...resources.values()].reverse());
  resources.clear();
  for (const start of starts) if (start.status === 'fulfilled') await start.value.stop();
}
