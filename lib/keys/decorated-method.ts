/** The method a key template stands on, as a method decorator sees it. */
export interface DecoratedMethod {
  /** The prototype, or for a static method its class. */
  readonly target: object;
  readonly property: string | symbol;
  /** `descriptor.value`: the method itself, or what decorators below have made of it. */
  readonly method: (...args: never[]) => unknown;
  /**
   * `@LockKey('name')`: name → position of the marked argument. A mark on a rest parameter stands for the first of its
   * arguments.
   */
  readonly lockKeyPositions: ReadonlyMap<string, number>;
}

/** The class that declares the method. */
export function getDeclaringClass(site: DecoratedMethod): unknown {
  return isStatic(site) ? site.target : site.target.constructor;
}

export function isStatic(site: DecoratedMethod): boolean {
  return typeof site.target === 'function';
}

/** `OrderService.pay`, for messages. */
export function getMethodName(site: DecoratedMethod): string {
  const owner = getDeclaringClass(site);
  // A class may have a static member called `name`.
  const name: unknown = typeof owner === 'function' ? owner.name : undefined;
  return `${typeof name === 'string' && name !== '' ? name : '(anonymous)'}.${String(site.property)}`;
}
