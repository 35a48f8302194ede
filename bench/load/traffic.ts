/** What one process has sent and received, by the name of the metric. */
export type Traffic = Readonly<Record<string, number>>;

type Methods = Record<string, (...args: unknown[]) => unknown>;

/** Starts counting in the driver for this URL, and returns a function that reads the counts. Redis is not counted. */
export async function countTraffic(url: string): Promise<() => Traffic> {
  if (url.startsWith('mongodb')) return await countMongodbCommands();
  if (!/^(postgres|mariadb|mysql)/.test(url)) return () => ({});
  const statements = (await import('../sql/support/statement-count.js')).countStatements();
  if (!url.startsWith('postgres')) return () => ({ statements: statements() });
  const client = (await import('pg')).default.Client.prototype;
  const notifications = countCalls(client, ['emit'], (event) => event === 'notification');
  return () => ({ statements: statements(), notifications: notifications() });
}

async function countMongodbCommands(): Promise<() => Traffic> {
  const { prototype } = (await import('mongodb')).Collection;
  const writes = countCalls(prototype, ['findOneAndUpdate', 'insertOne', 'deleteOne']);
  const reads = countCalls(prototype, ['findOne']);
  return () => ({ writes: writes(), reads: reads() });
}

function countCalls(prototype: object, names: readonly string[], counts = (_first: unknown) => true): () => number {
  const methods = prototype as Methods;
  let count = 0;
  for (const name of names) {
    const original = methods[name];
    methods[name] = function (this: unknown, ...args: unknown[]): unknown {
      if (counts(args[0])) count++;
      return original?.apply(this, args);
    };
  }
  return () => count;
}

/** Adds up the traffic of all processes, and divides it by the number of calls. */
export function summariseTraffic(processes: readonly Traffic[], calls: number): Traffic {
  const perCall: Record<string, number> = {};
  for (const [name, count] of processes.flatMap((traffic) => Object.entries(traffic)))
    perCall[`${name}/call`] = (perCall[`${name}/call`] ?? 0) + count / calls;
  return perCall;
}
