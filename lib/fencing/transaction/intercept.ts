export type Method = (...args: unknown[]) => unknown;

/** Handles a call of an intercepted method. `proceed` calls the original. */
type Interceptor = (args: unknown[], proceed: Method) => unknown;

const interceptions = new WeakMap<object, Map<string, () => void>>();

/**
 * Intercepts a method of one object, if it has that method. This replaces an earlier interception, because a pooled
 * connection can reach its next transaction before the previous one has cleaned up.
 *
 * @returns a function that undoes the interception
 */
export function intercept(target: object, name: string, interceptor: Interceptor): () => void {
  const active = interceptions.get(target) ?? new Map<string, () => void>();
  active.get(name)?.();
  const original: unknown = Reflect.get(target, name);
  if (typeof original !== 'function') return () => undefined;
  const own = Object.getOwnPropertyDescriptor(target, name);
  const apply = (method: Method, self: unknown, args: unknown[]): unknown =>
    active.get(name) === undo
      ? interceptor(args, (...values) => Reflect.apply(method, self, values))
      : Reflect.apply(method, self, args);
  const undo = (): void => {
    if (active.get(name) !== undo) return;
    active.delete(name);
    if (own) Object.defineProperty(target, name, own);
    else Reflect.deleteProperty(target, name);
  };
  Reflect.set(target, name, new Proxy(original as Method, { apply }));
  interceptions.set(target, active.set(name, undo));
  return undo;
}

/**
 * Returns a view of `target` in which `replace` may substitute each method. The other methods run on `target` itself,
 * because they may read its private fields. Assignments change only the view.
 */
export function createView<T extends object>(
  target: T,
  replace: (name: string | symbol, method: Method) => Method | undefined,
): T {
  const assigned = new Map<string | symbol, unknown>();
  const view: T = new Proxy(target, {
    set: (_, name, value) => assigned.set(name, value).has(name),
    get(_, name) {
      if (assigned.has(name)) return assigned.get(name);
      const member: unknown = Reflect.get(target, name);
      if (typeof member !== 'function' || name === 'constructor') return member;
      const method: Method = (...args) => {
        const result: unknown = Reflect.apply(Reflect.get(target, name) as Method, target, args);
        return result === target ? view : result;
      };
      return replace(name, method) ?? method;
    },
  });
  return view;
}
