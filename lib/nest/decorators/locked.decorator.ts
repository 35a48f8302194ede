import { UseInterceptors } from '@nestjs/common';
import { DisconnectSignalInterceptor } from '../invocation/disconnect-signal.js';
import { LockKeyError, LockUsageError } from '../../core/contract/errors.js';
import { returnsObservable, returnsPromise } from '../results/declared-result.js';
import type { JobOptions } from '../../core/contract/options.js';
import { validateKeyFunctionResult, compileKey, type DecoratedMethod } from '../../keys/index.js';
import { getLockKeyParameters } from './lock-key.decorator.js';
import { injectLockService } from '../invocation/lock.binding.js';
import { registerMethodRule, formatMethodName } from './lock.metadata.js';
import { type DecoratorOptions, LockRule, type TickOptions, type TransactionOption } from '../invocation/lock.rule.js';
import { callLocked } from '../invocation/locked.method.js';
import type { LockedMethod, Method } from './method.description.js';
import type { BusyAnswer, KeySource, LockedDecorator, NoAnswer } from './locked.types.js';
import { addErrorHandling } from '../invocation/error-handling.js';

/** Options of {@link Locked}. */
export type LockedOptions<
  S extends 'throw' | 'skip' = 'throw' | 'skip',
  A extends unknown[] = never[],
  V = unknown,
> = DecoratorOptions<BusyAnswer<S, A, V>> & TransactionOption;

/** Options of {@link Locked} for scheduled methods that are done once for each tick. */
export type OnceLockedOptions = JobOptions &
  TransactionOption &
  TickOptions & {
    readonly once: 'tick';
    /** Name of the store, where the module has several. */
    readonly backend?: string | undefined;
  };

/**
 * Runs the method under a lock, wherever it is called from: `@Locked('order:<id>', { wait: '2s' })`.
 *
 * `<id>` is the parameter `id`, after pipes; `<dto.orderId>` a part of it; `<0>` the first one. Values must be non-empty
 * strings, numbers, bigints or booleans. Several templates lock several keys; a function gets the method's arguments.
 *
 * A method that returns an Observable takes the lock inside each subscription; declare it, `(): Observable<T>`, with the
 * class itself imported and not only its type. A method that returns a stream keeps the lock until the stream has ended.
 *
 * Stands above `@Transactional()` and the like: the lock must outlive the COMMIT. Interceptors run outside of it: where one
 * of them commits, take {@link UseLock}.
 *
 * @throws LockKeyError, LockOptionsError, LockUsageError when the class is defined and something does not fit; when
 *   called what `LockService.using` throws, and LockNotBoundError on an instance without a LockModule
 */
export function Locked(key: string, options: OnceLockedOptions): LockedDecorator<string, 'skip', [], NoAnswer>;
export function Locked<
  const K extends KeySource,
  S extends 'throw' | 'skip' = 'throw',
  A extends unknown[] = [],
  V = NoAnswer,
>(key: K, options?: LockedOptions<S, A, V>): LockedDecorator<K, S, A, V>;
export function Locked<
  const K extends KeySource,
  S extends 'throw' | 'skip' = 'throw',
  A extends unknown[] = [],
  V = NoAnswer,
>(key: K, options: LockedOptions<S, A, V> | OnceLockedOptions = {}): LockedDecorator<K, S, A, V> {
  const decorate = (target: object, property: string | symbol, descriptor?: TypedPropertyDescriptor<unknown>): void => {
    const name = formatMethodName(target, property);
    const method = descriptor?.value;
    if (!descriptor || typeof method !== 'function' || typeof target === 'function') {
      throw new LockUsageError(`@Locked stands on methods of instances only, not on ${name}.`);
    }
    const site: DecoratedMethod = {
      target,
      property,
      method: method as Method,
      lockKeyPositions: getLockKeyParameters(target, property),
    };
    const { label, resolveKeys: keysFor } = readKey(key, site, name);
    const rule = new LockRule('@Locked', label, options as DecoratorOptions & TransactionOption);
    const returns = resultOf(target, property, method as Method);
    if (rule.dataSource !== undefined && returns === 'observable') {
      throw new LockUsageError(
        `${name} returns an Observable: a transaction needs an end, so it must return a Promise.`,
      );
    }
    if (rule.job && (typeof key !== 'string' || key.includes('<'))) {
      throw new LockUsageError(`The key of ${name} must be one plain text: a schedule gives no arguments.`);
    }
    registerMethodRule(target, property, rule);
    injectLockService(target);
    const locked: LockedMethod = { name, property, rule, resolveKeys: keysFor, returns };
    descriptor.value = wrap(method as Method, locked);
    UseInterceptors(new DisconnectSignalInterceptor(locked))(target, property, descriptor);
    addErrorHandling(target, property, descriptor);
  };
  return decorate as LockedDecorator<K, S, A, V>;
}

/**
 * Combines {@link Locked} with other decorators into a reusable one, like NestJS's `applyDecorators`. They apply as if they were
 * written from top to bottom in this order, so the lock is outermost.
 *
 * `const LockedOrder = () => composeLocked(Locked('order:<id>', { wait: '2s' }), Transactional());`
 */
export function composeLocked<K extends KeySource, S extends 'throw' | 'skip', A extends unknown[], V>(
  locked: LockedDecorator<K, S, A, V>,
  ...others: MethodDecorator[]
): LockedDecorator<K, S, A, V> {
  const decorate = (target: object, property: string | symbol, descriptor: PropertyDescriptor): PropertyDescriptor => {
    const decorators = [locked as MethodDecorator, ...others];
    return decorators.reduceRight((below, decorator) => decorator(target, property, below) ?? below, descriptor);
  };
  return decorate as unknown as LockedDecorator<K, S, A, V>;
}

function readKey(
  key: KeySource,
  site: DecoratedMethod,
  name: string,
): { label: string } & Pick<LockedMethod, 'resolveKeys'> {
  if (typeof key === 'function') {
    const keyOf = key as Method;
    return {
      label: name,
      resolveKeys: (self, args) => validateKeyFunctionResult(Reflect.apply(keyOf, self, args), args),
    };
  }
  if (typeof key === 'string') {
    const compiled = compileKey(key, site);
    return { label: key, resolveKeys: (_self, args) => compiled.resolve(args) };
  }
  if (key.length === 0) throw new LockKeyError(`The list of keys of ${name} must not be empty.`);
  const compiled = key.map((template) => compileKey(template, site));
  return { label: key.join(' + '), resolveKeys: (_self, args) => compiled.map((one) => one.resolve(args)) };
}

/** A Proxy keeps name, length and own properties; metadata of decorators below it are copied. */
function wrap(method: Method, locked: LockedMethod): Method {
  const wrapped = new Proxy(method, {
    apply: (_method, self: unknown, args) => callLocked(locked, method, self, args),
  });
  for (const key of Reflect.getMetadataKeys(method) as unknown[]) {
    Reflect.defineMetadata(key, Reflect.getMetadata(key, method), wrapped);
  }
  return wrapped;
}

function resultOf(target: object, property: string | symbol, method: Method): LockedMethod['returns'] {
  if (returnsPromise(target, property, method)) return 'promise';
  return returnsObservable(target, property) ? 'observable' : 'undeclared';
}
