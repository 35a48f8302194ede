/*
 * Finds the subclasses that override a locked method, and lose its lock by doing so:
 *
 *   class Orders {
 *     @Locked('order:<id>')
 *     async pay(id: string) { … }
 *   }
 *
 *   class Gifts extends Orders {
 *     override async pay(id: string) { … }   // Runs without the lock, unless it calls `super.pay()`.
 *   }
 *
 * The startup cannot call an override to see what it does, so it reads the source code of the subclass. That evidence is
 * incomplete, and a correct application must still start, so there are three verdicts:
 *
 * | verdict    | meaning                                                              | the startup          |
 * | ---------- | -------------------------------------------------------------------- | -------------------- |
 * | `unlocked` | the override has certainly dropped the lock of the base method       | fails under `strict` |
 * | `suspect`  | the override shows no lock, but it may get one in another way        | logs a warning       |
 * | `harmless` | it keeps the lock, or it is a mock or a wrapper on the instance      | says nothing         |
 *
 * There are also three kinds of override, and each has its own function: `judgeHandler()` for a base method with
 * `@UseLock`, and `judgeMethod()` and `judgeInstanceProperty()` for one with `@Locked`.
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
import { ClassSource, mayCallLockService } from './class-source.js';

type Verdict = 'unlocked' | 'suspect' | 'harmless';

interface UnlockedOverride {
  /** The locked method of the base class. */
  readonly member: LockedMember;
  /** `false` if the override is only suspect. */
  readonly isCertain: boolean;
}

/** The name that may be overridden, and the names of all locked methods of the instance. */
interface MethodNames {
  readonly overridden: string | symbol;
  readonly locked: readonly PropertyKey[];
}

/** Yields the locked methods of the instance that a subclass overrides without a lock. */
export function* findUnlockedOverrides(instance: object): Generator<UnlockedOverride> {
  const members = listNearestLockedMethods(instance);
  if (members.length === 0) return;
  // A `@UseLock` on the class also covers the overrides.
  if (getHandlerLock(instance.constructor)) return;

  const locked = members.map(({ property }) => property);

  for (const member of members) {
    const verdicts = judgeOverrides(instance, member, { overridden: member.property, locked });
    if (verdicts.every((verdict) => verdict === 'harmless')) continue;
    yield { member, isCertain: verdicts.includes('unlocked') && !turnsJobOff(instance, member) };
  }
}

/**
 * If several classes of the instance lock the same method, returns only that of the most derived one. Its lock also
 * covers the methods that it calls through `super`.
 */
function listNearestLockedMethods(instance: object): LockedMember[] {
  const nearest = new Map<PropertyKey, LockedMember>();

  for (const member of getLockedMethods(Object.getPrototypeOf(instance))) {
    if (!nearest.has(member.property)) nearest.set(member.property, member);
  }

  return [...nearest.values()];
}

/** A method can be overridden several times: on the instance, and in each class between it and the locked method. */
function judgeOverrides(instance: object, member: LockedMember, names: MethodNames): Verdict[] {
  if (member.rule.decorator === '@UseLock') return [judgeHandler(instance, member.property)];

  const verdicts = [judgeInstanceProperty(instance, names)];

  for (const prototype of listClassPrototypes(instance)) {
    const method = getOwnFunction(prototype, member.property);
    if (method === member.method) break;
    if (method) verdicts.push(judgeMethod(method, prototype.constructor, names));
  }

  return verdicts;
}

/**
 * `@UseLock` is an interceptor, and NestJS runs only the interceptors of the function that it calls. So an override that
 * is a handler needs its own `@UseLock`, even if it calls `super`.
 */
function judgeHandler(instance: object, property: string | symbol): Verdict {
  const handler = listClassPrototypes(instance)
    .map((prototype) => getOwnFunction(prototype, property))
    .find((method) => method !== undefined);

  // NestJS does not call a plain method, so such an override only removes the route.
  if (!handler || isPlainMethod(handler)) return 'harmless';
  return getHandlerLock(handler) ? 'harmless' : 'unlocked';
}

/** Judges a function on the prototype of the subclass `type`, as in `override pay(id) { … }`. */
function judgeMethod(override: object, type: object, names: MethodNames): Verdict {
  if (mayCallSuper(override, names.overridden)) return 'harmless';

  const source = new ClassSource(type);
  const isWrapper = !source.contains(override);

  if (isWrapper) {
    // The class has no override, so a tracer or a spy has probably wrapped the inherited method, which keeps its lock.
    if (!source.declaresMethod(names.overridden)) return 'suspect';
    // A decorator has wrapped the override, so only the source of the class shows its call of `super`.
    if (source.mayCallSuper(names.overridden)) return 'harmless';
  }

  return mayReachLock(type, names) ? 'suspect' : 'unlocked';
}

/** Judges a function on the instance itself, as in `override pay = (id) => …`. */
function judgeInstanceProperty(instance: object, names: MethodNames): Verdict {
  const override = getOwnFunction(instance, names.overridden);
  if (!override) return 'harmless';

  const types = listClassPrototypes(instance).map((prototype) => prototype.constructor);
  const assigningType = types.find((type) => {
    const source = new ClassSource(type);
    return source.contains(override) && source.assigns(names.overridden);
  });

  // No class of the instance has written the function, so it is a mock, a wrapper or the result of `bind()`.
  if (!assigningType) return 'harmless';
  // A constructor may replace the method with a function that calls it, which deserves no warning.
  return mayReachLock(assigningType, names) ? 'harmless' : 'unlocked';
}

/**
 * Whether any code of the subclass `type` may lead to a lock. The whole class counts, because the override can call its
 * other methods.
 */
function mayReachLock(type: object, { overridden, locked }: MethodNames): boolean {
  const source = new ClassSource(type);
  const mayCallBaseMethod = source.mayCallSuper(overridden) || source.mayReadBaseMethod(overridden);
  if (mayCallBaseMethod || mayCallLockService(type)) return true;

  // A call of the overridden name on `this` reaches the override again, not the locked method.
  const otherMethods = source.listCalledMethods().filter((name) => name !== overridden);
  return otherMethods.some((name) => locked.includes(name) || isLockHelper(type, name));
}

/** Whether the method of this name, in `type` or in one of its base classes, may acquire a lock from the LockService. */
function isLockHelper(type: object, name: PropertyKey): boolean {
  return [...listPrototypes(Reflect.get(type, 'prototype'))].some((prototype) => {
    const method = getOwnFunction(prototype, name);
    return method !== undefined && mayCallLockService(method);
  });
}

/** An override without a schedule is the way for a subclass to drop a job, so it must not fail the startup. */
function turnsJobOff(instance: object, { property, rule }: LockedMember): boolean {
  return rule.job !== undefined && !getDeclaredTimer(Object(Reflect.get(instance, property)) as object);
}

/** Returns the prototypes of the instance's class and of its base classes, the most derived one first. */
function listClassPrototypes(instance: object): object[] {
  return [...listPrototypes(Object.getPrototypeOf(instance))];
}

/** Ignores inherited functions, and calls no getter. */
function getOwnFunction(owner: object, property: PropertyKey): object | undefined {
  const value: unknown = Object.getOwnPropertyDescriptor(owner, property)?.value;
  return typeof value === 'function' ? value : undefined;
}
