import type { LockBackend, MarkStore } from '../../../lib/core/index.js';

/** Returns the backend with some methods of its marks replaced. `intercept` receives the real marks. */
export function interceptMarks(backend: LockBackend, intercept: (marks: MarkStore) => Partial<MarkStore>): LockBackend {
  const real = backend.marks!;
  const marks: MarkStore = {
    read: (key) => real.read(key),
    replace: (...change) => real.replace(...change),
    ...intercept(real),
  };
  return new Proxy(backend, {
    get(target, name) {
      const value: unknown = name === 'marks' ? marks : Reflect.get(target, name);
      return typeof value === 'function' ? (value.bind(target) as unknown) : value;
    },
  });
}
