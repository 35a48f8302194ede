const copies = new WeakMap<object, unknown>();

/** Records that NestJS provides `copy` in place of `original`. See `lifecycle/forward-ref.ts`. */
export function recordCopy(original: object, copy: unknown): void {
  copies.set(original, copy);
}

/**
 * Returns the instance that NestJS provides, which is usually the argument. Only that instance has the injected properties
 * and the state from `onModuleInit()`, so it determines the backend, the keys and the permits of every call.
 */
export function getProvidedInstance(instance: unknown): unknown {
  return copies.get(instance as object) ?? instance;
}
