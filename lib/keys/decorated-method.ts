/** The method that a key template belongs to, as seen by a method decorator. */
export interface DecoratedMethod {
  /** The prototype, or the class itself for a static method. */
  readonly target: object;
  readonly property: string | symbol;
  /** `descriptor.value`: the original method, or the wrapper that an earlier decorator replaced it with. */
  readonly method: (...args: never[]) => unknown;
  /**
   * Maps each `@LockKey('name')` to the position of its parameter. On a rest parameter, the name refers to the first of
   * the rest arguments.
   */
  readonly lockKeyPositions: ReadonlyMap<string, number>;
  /** The declared types of the parameters, if the compiler has emitted them. */
  readonly parameterTypes?: readonly unknown[] | undefined;
}

export function getDeclaringClass(decorated: DecoratedMethod): unknown {
  return isStatic(decorated) ? decorated.target : decorated.target.constructor;
}

export function isStatic(decorated: DecoratedMethod): boolean {
  return typeof decorated.target === 'function';
}

/** Returns a name such as `OrderService.pay`, for use in messages. */
export function getMethodName(decorated: DecoratedMethod): string {
  const declaringClass = getDeclaringClass(decorated);
  // A class may have a static member called `name`.
  const name: unknown = typeof declaringClass === 'function' ? declaringClass.name : undefined;
  return `${typeof name === 'string' && name !== '' ? name : '(anonymous)'}.${String(decorated.property)}`;
}
