/*
 * Finds the overrides of locked methods that run without the lock. The evidence is the source code of the classes, which
 * shows an override even if a decorator has wrapped it, and does not show the wrapper of a tracer or a spy.
 */

import {
  getHandlerLock,
  getLockedMethods,
  isPlainMethod,
  listPrototypes,
  type LockedMember,
  mayCallSuper,
} from '../../metadata/lock.metadata.js';
import { getDeclaredTimer } from '../../schedule/method.schedule.js';

/** In each of these patterns, the group is the name of a member. */
const METHOD_DECLARATION = /(?<![.#\p{ID_Continue}$])([\p{ID_Continue}$]+)\s*\([^)]*\)\s*\{/gu;
const ASSIGNMENT = /([\p{ID_Continue}$]+)\s*=(?![=>])/gu;
const READ_WITHOUT_CALL = /\.([\p{ID_Continue}$]+)(?![\p{ID_Continue}$]|\s*[(=])/gu;
const CALL_ON_THIS = /\bthis\.([\p{ID_Continue}$]+)\s*\(/gu;

/** Code that can reach the base method without `super`. */
const REACHES_BASE_METHOD = /prototype/i;
const TAKES_LOCK = /\.(?:using|acquire|tryAcquire)\s*\(/;

/** Whether an override skips the lock of its base method. */
type Verdict = 'certain' | 'possible' | 'no';

interface UnlockedOverride {
  readonly member: LockedMember;
  readonly isCertain: boolean;
}

/** Yields the locked methods that a subclass overrides without a lock. */
export function* findUnlockedOverrides(instance: object): Generator<UnlockedOverride> {
  const members = [...getLockedMethods(Object.getPrototypeOf(instance))];
  if (members.length === 0 || getHandlerLock(instance.constructor)) return;
  const lockedProperties = members.map(({ property }) => property);

  for (const [index, member] of members.entries()) {
    // The members of a subclass come first, and their lock also covers what they call.
    if (lockedProperties.indexOf(member.property) < index) continue;

    const verdicts =
      member.rule.decorator === '@UseLock'
        ? [judgeHandler(instance, member)]
        : [judgeProperty(instance, member, lockedProperties), ...judgeMethods(instance, member, lockedProperties)];
    if (verdicts.every((verdict) => verdict === 'no')) continue;
    yield { member, isCertain: verdicts.includes('certain') && !turnsJobOff(instance, member) };
  }
}

/** An override without a schedule is the way for a subclass to drop a job. */
function turnsJobOff(instance: object, { property, rule }: LockedMember): boolean {
  return rule.job !== undefined && !getDeclaredTimer(Object(Reflect.get(instance, property)) as object);
}

/** A handler has only its own interceptors, so a call of `super` does not take the lock of a `@UseLock`. */
function judgeHandler(instance: object, { property }: LockedMember): Verdict {
  for (const prototype of listPrototypes(Object.getPrototypeOf(instance))) {
    const handler = getOwnFunction(prototype, property);
    if (handler) return getHandlerLock(handler) || isPlainMethod(handler) ? 'no' : 'certain';
  }

  return 'no';
}

/** Judges a function that a class assigns to its instances, such as an arrow function. Any other is a wrapper or a mock. */
function judgeProperty(instance: object, { property }: LockedMember, locked: readonly PropertyKey[]): Verdict {
  const override = getOwnFunction(instance, property);
  if (!override) return 'no';

  const owner = [...listPrototypes(Object.getPrototypeOf(instance))].find(({ constructor }) => {
    const source = getSource(constructor);
    return source.includes(getSource(override)) && listNames(source, ASSIGNMENT).includes(property);
  });
  return owner && !mayLock(owner.constructor, property, locked) ? 'certain' : 'no';
}

/** Judges the method of each class that lies between the instance and the locked method. */
function* judgeMethods(
  instance: object,
  { property, method }: LockedMember,
  locked: readonly PropertyKey[],
): Generator<Verdict> {
  for (const prototype of listPrototypes(Object.getPrototypeOf(instance))) {
    const override = getOwnFunction(prototype, property);
    if (override === method) return;
    if (override) yield judgeMethod(override, prototype.constructor, property, locked);
  }
}

function judgeMethod(
  override: object,
  type: object,
  property: string | symbol,
  locked: readonly PropertyKey[],
): Verdict {
  const source = getSource(type);
  const isWrapped = !source.includes(getSource(override));

  if (mayCallSuper(override, property)) return 'no';
  if (isWrapped && !listNames(source, METHOD_DECLARATION).includes(property)) return 'possible';
  if (isWrapped && mayCallSuper(type, property)) return 'no';
  return mayLock(type, property, locked) ? 'possible' : 'certain';
}

/** Whether any code of the class may call the base method, call another locked method, or take a lock itself. */
function mayLock(type: object, property: string | symbol, locked: readonly PropertyKey[]): boolean {
  const source = getSource(type);
  const calls = listNames(source, CALL_ON_THIS).filter((name) => name !== property);
  return (
    mayCallSuper(type, property) ||
    REACHES_BASE_METHOD.test(source) ||
    TAKES_LOCK.test(source) ||
    listNames(source, READ_WITHOUT_CALL).includes(property) ||
    calls.some((name) => locked.includes(name) || isInheritedLockHelper(type, name))
  );
}

function isInheritedLockHelper(type: object, name: PropertyKey): boolean {
  return [...listPrototypes(Reflect.get(type, 'prototype') as object)].some((prototype) => {
    const method = getOwnFunction(prototype, name);
    return method !== undefined && TAKES_LOCK.test(getSource(method));
  });
}

function getOwnFunction(owner: object, property: PropertyKey): object | undefined {
  const value: unknown = Object.getOwnPropertyDescriptor(owner, property)?.value;
  return typeof value === 'function' ? value : undefined;
}

function getSource(code: object): string {
  return Function.prototype.toString.call(code);
}

function listNames(source: string, pattern: RegExp): PropertyKey[] {
  return [...source.matchAll(pattern)].map(([, name = '']) => name);
}
