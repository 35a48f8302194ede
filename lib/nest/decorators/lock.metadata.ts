import type { ExecutionContext } from '@nestjs/common';
import { LockUsageError } from '../../core/contract/errors.js';
import type { LockRule } from '../invocation/lock.rule.js';

/** The key, or several, of one request: `(context) => 'order:' + context.switchToHttp().getRequest().params.id` */
export type ContextKey = (context: ExecutionContext) => string | readonly string[];

/** What `@UseLock` says about a handler, or about all handlers of a class. */
interface HandlerLock {
  readonly rule: LockRule;
  readonly getKey: ContextKey;
}

export interface LockedMember {
  /** `OrderService.pay`, for messages. */
  readonly name: string;
  readonly property: string | symbol;
  readonly method: object;
  readonly rule: LockRule;
  /** Locked as all handlers of its class are. */
  readonly isClassLevel: boolean;
}

type RulesOfClass = Map<string | symbol, LockRule>;

/** On a prototype: the rules of its own methods. */
const METHOD_RULES = Symbol('nestjs-locked:method-rules');
/** On a handler function or on a class. */
const HANDLER_LOCK = Symbol('nestjs-locked:handler-lock');

/**
 * Notes the rule of a method.
 *
 * @throws LockUsageError when it has one already: two locks around one method are a mistake, or a deadlock
 */
export function registerMethodRule(prototype: object, property: string | symbol, rule: LockRule): void {
  const rules = rulesOf(prototype) ?? new Map<string | symbol, LockRule>();
  const ofClass = rule.decorator === '@Locked' ? getHandlerLock(prototype.constructor)?.rule : undefined;
  const other = rules.get(property) ?? ofClass;
  if (other) refuse(formatMethodName(prototype, property), rule, other);
  rules.set(property, rule);
  Reflect.defineMetadata(METHOD_RULES, rules, prototype);
}

/** Notes what `@UseLock` says. @throws LockUsageError when it stands above a class that has a `@Locked` method */
export function setHandlerLock(handlerOrClass: object, lock: HandlerLock): void {
  const { prototype } = handlerOrClass as { readonly prototype?: object };
  for (const { name, rule } of prototype ? getLockedMethods(prototype) : []) {
    if (rule.decorator === '@Locked') refuse(name, lock.rule, rule);
  }
  Reflect.defineMetadata(HANDLER_LOCK, lock, handlerOrClass);
}

/** What `@UseLock` says of a handler function; of a class, or of one that it extends. */
export function getHandlerLock(handlerOrClass: object): HandlerLock | undefined {
  return Reflect.getMetadata(HANDLER_LOCK, handlerOrClass) as HandlerLock | undefined;
}

/** Whether `@UseLock` is all that was said of a method, guards and the like apart: nobody made a handler of it. */
export function isPlainMethod(method: object): boolean {
  const says = (key: unknown) => key !== HANDLER_LOCK && !Array.isArray(Reflect.getMetadata(key, method));
  return !Reflect.getMetadataKeys(method).some(says);
}

/** Every method of a class that is locked, by itself or by its class, inherited ones too. */
export function* getLockedMethods(prototype: unknown): Generator<LockedMember> {
  // What was given with useValue may be anything.
  if (!isObject(prototype) || typeof prototype.constructor !== 'function') return;
  const ofClass = getHandlerLock(prototype.constructor)?.rule;
  for (let at: unknown = prototype; isObject(at) && at !== Object.prototype; at = Object.getPrototypeOf(at)) {
    const rules = rulesOf(at);
    for (const property of Reflect.ownKeys(at)) {
      const method: unknown = Object.getOwnPropertyDescriptor(at, property)?.value;
      const own = rules?.get(property);
      const rule = own ?? ofClass;
      if (!rule || typeof method !== 'function' || property === 'constructor') continue;
      yield { name: formatMethodName(prototype, property), property, method, rule, isClassLevel: own === undefined };
    }
  }
}

/** Methods that replace a `@Locked` one of a class above, and neither lock nor call it: `super.pay(id)` runs under its lock. */
export function findUnlockedOverrides(prototype: unknown): string[] {
  const names: string[] = [];
  const replaced = new Set<string | symbol>();
  if (!isObject(prototype) || typeof prototype.constructor !== 'function') return names;
  if (getHandlerLock(prototype.constructor)) return names;
  for (let at: unknown = prototype; isObject(at) && at !== Object.prototype; at = Object.getPrototypeOf(at)) {
    const rules = rulesOf(at);
    for (const property of Reflect.ownKeys(at)) {
      if (rules?.has(property) && replaced.has(property)) names.push(formatMethodName(prototype, property));
      const method: unknown = Object.getOwnPropertyDescriptor(at, property)?.value;
      if (typeof method !== 'function' || rules?.has(property)) replaced.delete(property);
      else if (!mayCallSuper(method, property)) replaced.add(property);
    }
  }
  return names;
}

/** Whether a method may call the one of this name that it replaces. */
export function mayCallSuper(method: object, property: string | symbol): boolean {
  const called = Function.prototype.toString.call(method).matchAll(/\bsuper\s*(?:\.\s*([\p{ID_Continue}$]+)|\[)/gu);
  return [...called].some(([, name]) => name === undefined || name === property);
}

function isObject(value: unknown): value is object {
  return typeof value === 'object' && value !== null;
}

function rulesOf(prototype: object): RulesOfClass | undefined {
  return Reflect.getOwnMetadata(METHOD_RULES, prototype) as RulesOfClass | undefined;
}

/** `OrderService.pay`, for messages. */
export function formatMethodName(prototype: object, property: string | symbol): string {
  return `${prototype.constructor.name}.${String(property)}`;
}

function refuse(name: string, one: LockRule, other: LockRule): never {
  const both = one.decorator === other.decorator ? `${one.decorator} twice` : `${one.decorator} and ${other.decorator}`;
  throw new LockUsageError(`${name} has ${both}. Keep one; if it needs several keys, give it an array of them.`);
}
