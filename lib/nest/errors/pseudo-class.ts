import type { Type } from '@nestjs/common';

/** Returns a type for `@Catch` that matches errors by a condition. NestJS selects a filter with `instanceof`. */
export function createPseudoClass(hasInstance: (error: object) => boolean): Type<unknown> {
  return { [Symbol.hasInstance]: hasInstance } as unknown as Type<unknown>;
}
