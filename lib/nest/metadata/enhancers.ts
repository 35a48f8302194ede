/**
 * Moves an interceptor or filter to the front of its list on a handler or class. The first interceptor is the outermost
 * one, and the first filter is tried last. NestJS does not publish the metadata keys of these lists, so the list is
 * found by its content.
 */
export function moveEnhancerFirst(handlerOrClass: object, enhancer: unknown): void {
  for (const metadataKey of Reflect.getOwnMetadataKeys(handlerOrClass) as unknown[]) {
    const list: unknown = Reflect.getOwnMetadata(metadataKey, handlerOrClass);
    if (!Array.isArray(list) || !list.includes(enhancer)) continue;
    const others = list.filter((entry) => entry !== enhancer) as unknown[];
    Reflect.defineMetadata(metadataKey, [enhancer, ...others], handlerOrClass);
  }
}

/** Applies a NestJS decorator to a method, or to the class if no method is given. */
export function applyDecorator(
  decorator: ClassDecorator & MethodDecorator,
  target: object,
  property?: string | symbol,
  descriptor?: PropertyDescriptor,
): void {
  if (property === undefined || descriptor === undefined) decorator(target as new () => unknown);
  else decorator(target, property, descriptor);
}
