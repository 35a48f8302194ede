import { runInThisContext } from 'node:vm';

export type Method = (...args: never[]) => unknown;
export interface Constructor {
  new (): Record<string, unknown>;
  readonly prototype: object;
}

/**
 * Evaluates source code to a real function, so that a test with invalid JavaScript fails here instead of passing by
 * accident.
 */
export function evaluate(source: string): Method {
  return runInThisContext(`'use strict'; (${source}\n)`) as Method;
}

export function evaluateClass(source: string): Constructor {
  return evaluate(source) as unknown as Constructor;
}

/** Evaluates the source of a class member and returns the method. */
export function evaluateMethod(source: string, name = 'pay'): Method {
  const method = new (evaluateClass(`class { ${source} }`))()[name];
  if (typeof method !== 'function') throw new Error(`No method ${name} in ${source}`);
  return method as Method;
}
