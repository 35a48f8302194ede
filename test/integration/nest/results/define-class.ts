import type { Type } from '@nestjs/common';
import { Observable } from 'rxjs';

/** What a decorator can tell about a method's result: `undeclared` is neither `async` nor has a return type. */
export type MethodForm = 'async' | 'declares Observable' | 'undeclared';

export interface Payer {
  pay(...args: unknown[]): unknown;
}

export interface MethodDefinition {
  readonly form: MethodForm;
  /** In the order of the source code, from top to bottom. */
  readonly decorators: readonly MethodDecorator[];
  readonly body: (...args: unknown[]) => unknown;
}

const RETURN_TYPES = { async: Promise, 'declares Observable': Observable, undeclared: undefined };

/** Defines a class with the method `pay`, and gives it the metadata that TypeScript emits for its form. */
export function defineClass(name: string, { form, decorators, body }: MethodDefinition): Type<Payer> {
  class WithAsyncMethod implements Payer {
    async pay(...args: unknown[]): Promise<unknown> {
      return await body(...args);
    }
  }
  class WithPlainMethod implements Payer {
    pay(...args: unknown[]): unknown {
      return body(...args);
    }
  }
  const type = form === 'async' ? WithAsyncMethod : WithPlainMethod;
  Object.defineProperty(type, 'name', { value: name });
  Reflect.defineMetadata('design:returntype', RETURN_TYPES[form], type.prototype, 'pay');
  const descriptor = Object.getOwnPropertyDescriptor(type.prototype, 'pay');
  Object.defineProperty(type.prototype, 'pay', Reflect.decorate([...decorators], type.prototype, 'pay', descriptor));
  return type;
}
