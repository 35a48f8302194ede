interface Stoppable {
  stop(): Promise<void>;
}

/** Waits for all servers to start. If one fails, stops the others and rejects. */
export async function startTogether<T extends Stoppable>(starts: readonly Promise<T>[]): Promise<T[]> {
  const started: T[] = [];
  const failures: unknown[] = [];
  for (const result of await Promise.allSettled(starts)) {
    if (result.status === 'fulfilled') started.push(result.value);
    else failures.push(result.reason);
  }
  return stopOnFailure(started, () => (failures.length === 0 ? started : Promise.reject(failures[0] as Error)));
}

/** Runs a setup step for started servers, and stops them if it fails. */
export async function stopOnFailure<T>(servers: readonly Stoppable[], work: () => T | Promise<T>): Promise<T> {
  try {
    return await work();
  } catch (error) {
    await stopAll(servers);
    throw error;
  }
}

export async function stopAll(servers: readonly Stoppable[]): Promise<void> {
  await Promise.all(servers.map((server) => server.stop()));
}
