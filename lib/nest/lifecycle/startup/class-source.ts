import { mayCallSuper } from '../../metadata/lock.metadata.js';

// In each of these patterns, the group is the name of a member.

/** `pay(id) {` */
const METHOD_DECLARATION = /(?<![.#\p{ID_Continue}$])([\p{ID_Continue}$]+)\s*\([^)]*\)\s*\{/gu;
/** `pay = …` or `this.pay = …` */
const ASSIGNMENT = /([\p{ID_Continue}$]+)\s*=(?![=>])/gu;
/** `.pay` that is neither called nor assigned, as in `this.pay.bind(this)` */
const READ_WITHOUT_CALL = /\.([\p{ID_Continue}$]+)(?![\p{ID_Continue}$]|\s*[(=])/gu;
/** `this.pay(…)` */
const CALL_ON_THIS = /\bthis\.([\p{ID_Continue}$]+)\s*\(/gu;

/** `Orders.prototype` or `Object.getPrototypeOf(…)` */
const PROTOTYPE_ACCESS = /prototype/i;
/** `locks.using(…)`, `locks.acquire(…)` or `locks.tryAcquire(…)` */
const LOCK_SERVICE_CALL = /\.(?:using|acquire|tryAcquire)\s*\(/;

/**
 * The source code of one class, without its base classes. It shows the class as it was written, even if a decorator has
 * replaced its methods since.
 *
 * The code is searched as text, so a comment or a string can match too.
 */
export class ClassSource {
  readonly #text: string;

  constructor(private readonly type: object) {
    this.#text = getSource(type);
  }

  /** Whether this function was written in the class. The wrapper that a decorator or a spy has created was not. */
  contains(method: object): boolean {
    return this.#text.includes(getSource(method));
  }

  declaresMethod(name: PropertyKey): boolean {
    return this.#listNames(METHOD_DECLARATION).includes(name);
  }

  assigns(name: PropertyKey): boolean {
    return this.#listNames(ASSIGNMENT).includes(name);
  }

  /** Whether any code of the class may call the base class's method through `super`. */
  mayCallSuper(name: string | symbol): boolean {
    return mayCallSuper(this.type, name);
  }

  /** Whether the class may obtain the base class's method without `super`: from a prototype, or before it is replaced. */
  mayReadBaseMethod(name: PropertyKey): boolean {
    return PROTOTYPE_ACCESS.test(this.#text) || this.#listNames(READ_WITHOUT_CALL).includes(name);
  }

  /** Returns the names of the methods that the class calls on `this`. */
  listCalledMethods(): PropertyKey[] {
    return this.#listNames(CALL_ON_THIS);
  }

  #listNames(pattern: RegExp): PropertyKey[] {
    return [...this.#text.matchAll(pattern)].map(([, name = '']) => name);
  }
}

/** Whether the source code of a class or a method has a call that looks like acquiring a lock from the LockService. */
export function mayCallLockService(classOrMethod: object): boolean {
  return LOCK_SERVICE_CALL.test(getSource(classOrMethod));
}

function getSource(code: object): string {
  return Function.prototype.toString.call(code);
}
