// A query of Prisma starts when it is awaited. Its other methods, such as the fluent `.orders()`, return further queries.

const STARTS = new Set<unknown>(['then', 'catch', 'finally']);

/** Calls `check` before the query starts. If that throws, the query rejects instead. */
export function guardQuery(query: unknown, check: () => void): unknown {
  if (Reflect.get(Object(query) as object, Symbol.toStringTag) !== 'PrismaPromise') return query;
  let started: unknown;
  const start = (): unknown => {
    try {
      check();
      return query;
    } catch (error) {
      return rejectQuery(error as Error);
    }
  };
  return new Proxy(query as object, {
    get(target, name) {
      const member: unknown = Reflect.get(target, name);
      if (typeof member !== 'function' || name === 'constructor') return member;
      return (...args: unknown[]) =>
        STARTS.has(name) ? call((started ??= start()), name, args) : guardQuery(call(target, name, args), check);
    },
  });
}

/** Returns a query that rejects with `error`, as do its fluent calls. */
export function rejectQuery(error: Error): unknown {
  const query: object = new Proxy(
    { [Symbol.toStringTag]: 'PrismaPromise' },
    {
      get(target, name) {
        if (typeof name === 'symbol' || name in target) return Reflect.get(target, name) as unknown;
        return (...args: unknown[]) => (STARTS.has(name) ? call(Promise.reject(error), name, args) : query);
      },
    },
  );
  return query;
}

export function call(target: unknown, name: string | symbol, args: unknown[]): unknown {
  return Reflect.apply(Reflect.get(target as object, name) as () => unknown, target, args);
}
