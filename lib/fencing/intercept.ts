type Method = (...args: unknown[]) => unknown;

const interceptions = new WeakMap<object, () => void>();

/**
 * Calls `before` ahead of each of these methods of one object. It replaces an earlier interception of that object,
 * because a pooled connection can reach its next transaction before the previous one has cleaned up.
 *
 * @returns a function that undoes the interception
 */
export function intercept(
  target: object,
  names: readonly string[],
  before: (args: unknown[], name: string) => void,
): () => void {
  interceptions.get(target)?.();
  const originals = names
    .filter((name) => typeof Reflect.get(target, name) === 'function')
    .map((name) => ({ name, own: Object.getOwnPropertyDescriptor(target, name) }));
  for (const { name } of originals) {
    const apply = (method: Method, self: unknown, args: unknown[]): unknown => {
      before(args, name);
      return Reflect.apply(method, self, args);
    };
    Reflect.set(target, name, new Proxy(Reflect.get(target, name) as Method, { apply }));
  }
  const undo = (): void => {
    if (interceptions.get(target) !== undo) return;
    interceptions.delete(target);
    for (const { name, own } of originals) {
      if (own) Object.defineProperty(target, name, own);
      else Reflect.deleteProperty(target, name);
    }
  };
  interceptions.set(target, undo);
  return undo;
}

/**
 * Returns a view of `target` in which `replace` may substitute each method. The other methods run on `target` itself,
 * because they may read its private fields.
 */
export function createView<T extends object>(
  target: T,
  replace: (name: string | symbol, method: Method) => Method | undefined,
): T {
  const view: T = new Proxy(target, {
    get(_, name) {
      const member: unknown = Reflect.get(target, name);
      if (typeof member !== 'function' || name === 'constructor') return member;
      const method: Method = (...args) => {
        const result: unknown = Reflect.apply(member, target, args);
        return result === target ? view : result;
      };
      return replace(name, method) ?? method;
    },
  });
  return view;
}
