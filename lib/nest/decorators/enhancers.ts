/**
 * Puts an interceptor or filter before the others of a handler or class. Of interceptors the first is the outermost, of
 * filters the first is asked last. The list is known by its content, for Nest does not publish the name of it.
 */
export function moveEnhancerFirst(handlerOrClass: object, enhancer: unknown): void {
  for (const name of Reflect.getOwnMetadataKeys(handlerOrClass) as unknown[]) {
    const list: unknown = Reflect.getOwnMetadata(name, handlerOrClass);
    if (!Array.isArray(list) || !list.includes(enhancer)) continue;
    const others = list.filter((one) => one !== enhancer) as unknown[];
    Reflect.defineMetadata(name, [enhancer, ...others], handlerOrClass);
  }
}

/** Applies a decorator of Nest to a method or, where none is given, to a class. */
export function applyDecorator(
  decorator: ClassDecorator & MethodDecorator,
  target: object,
  property?: string | symbol,
  descriptor?: PropertyDescriptor,
): void {
  if (property === undefined || descriptor === undefined) decorator(target as new () => unknown);
  else decorator(target, property, descriptor);
}
