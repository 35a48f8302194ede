import type { Method } from '../../../core/util/intercept.js';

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
