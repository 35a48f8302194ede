import type { Observable } from 'rxjs';
import type { Fallback, OnUnavailable, Taken } from '../../core/contract/options.js';

/**
 * The key argument of `@Locked`. It is one of:
 *
 * - a template such as `order:<id>` or `order:<dto.orderId>`, whose placeholders refer to the method's parameters;
 * - an array of templates, to lock several keys;
 * - a function that receives the method's arguments and returns one or more keys.
 *
 * A path such as `<order.id>` reads own properties and the getters of a class, but never `Object.prototype`. Only a
 * template has placeholders: `using('order:<id>')` locks that literal text, and warns.
 *
 * The result of a function is rejected if it contains `[object Object]`. It is also rejected if a whole `:`-separated
 * part is `undefined`, `null` or `NaN`, and no argument contains that word. `LockService` only warns about these keys.
 */
export type KeySource = string | readonly string[] | ((...args: never[]) => string | readonly string[]);

/**
 * The type of the `onBusy` option: `'throw'` or `'skip'` (`BusyMode`), or a function that receives the error and the
 * method's arguments (`BusyArgs`) and returns a fallback result (`BusyResult`).
 */
export type BusyAnswer<BusyMode extends 'throw' | 'skip', BusyArgs extends unknown[], BusyResult> =
  | BusyMode
  | ((busy: Taken, ...args: BusyArgs) => BusyResult);

/**
 * The decorator that `Locked()` returns. It only compiles on a method that returns a Promise or an Observable and whose
 * signature matches the key function, `onBusy` and `permits`.
 *
 * `Key` is the type of the key, and `PermitsArgs` lists the parameters of a `permits` function. For `BusyMode`,
 * `BusyArgs` and `BusyResult`, see {@link BusyAnswer}. `Unavailable` is the type of `onUnavailable`, and `BatchSize` that
 * of `batch`, which is `number` unless it is a literal.
 */
export type LockedDecorator<
  Key extends KeySource,
  BusyMode extends 'throw' | 'skip',
  BusyArgs extends unknown[],
  BusyResult,
  PermitsArgs extends unknown[] = [],
  Unavailable = OnUnavailable,
  BatchSize = number,
> = <Method>(
  target: object,
  property: string | symbol,
  descriptor: TypedPropertyDescriptor<Method>,
) => Verdict<Method, Key, BusyMode, BusyArgs, BusyResult, PermitsArgs, Unavailable, BatchSize>;

/**
 * The default for `BusyResult` when `onBusy` is not a function. `never` cannot be used, because it is the type of a
 * function that always throws.
 */
export interface NoAnswer {
  readonly none: unique symbol;
}

/**
 * A compile-time error message. It is not a valid return type for a decorator, so the compiler reports it and prints
 * `Message`.
 */
export interface Wrong<Message extends string> {
  /** The text that the compiler prints. */
  readonly wrong: Message;
}

/**
 * The result of type-checking `@Locked` against the type `Method`: `undefined` if they match, otherwise a
 * {@link Wrong}.
 */
export type Verdict<
  Method,
  Key,
  BusyMode,
  BusyArgs extends unknown[],
  BusyResult,
  PermitsArgs extends unknown[] = [],
  Unavailable = OnUnavailable,
  BatchSize = number,
> = Method extends AsyncMethod
  ? Fits<KeyArguments<Key>, Method> extends false
    ? Wrong<'The key function does not match the parameters of the method.'>
    : Fits<BusyArgs, Method> extends false
      ? Wrong<'onBusy does not match the parameters of the method.'>
      : Fits<PermitsArgs, Method> extends false
        ? Wrong<'The permits function does not match the parameters of the method.'>
        : [Instead<BusyMode, AnswerFor<Method, BusyResult>>] extends [ResultOf<Method>]
          ? number extends BatchSize
            ? UnavailableVerdict<Method, Unavailable>
            : BatchVerdict<Method, Unavailable>
          : Wrong<"The result of onBusy (undefined for 'skip') does not match the return type of the method.">
  : Wrong<'@Locked needs a method that returns a Promise or an Observable.'>;

type BatchVerdict<Method, Unavailable> = Method extends (...args: infer Given) => unknown
  ? Given extends [...infer Shared, readonly unknown[]]
    ? Shared extends Comparable[]
      ? [NonNullable<ResultOf<Method>>] extends [readonly unknown[]]
        ? UnavailableVerdict<Method, Unavailable>
        : Wrong<'With batch, the method must return an array with one result per item.'>
      : Wrong<'With batch, the parameters before the list must be primitive values, Longs, ObjectIds or UUIDs.'>
    : Wrong<'With batch, the last parameter must be an array of items.'>
  : never;

type Comparable =
  | string
  | number
  | bigint
  | boolean
  | null
  | undefined
  | { readonly _bsontype: string }
  | { getHighBits(): number };

/** `Unavailable` is the whole type `OnUnavailable` if the option is absent. */
type UnavailableVerdict<Method, Unavailable> = OnUnavailable extends Unavailable
  ? undefined
  : Fits<[Unavailable] extends [(error: never, ...args: infer Args) => unknown] ? Args : [], Method> extends false
    ? Wrong<'onUnavailable does not match the parameters of the method.'>
    : [Fallback<Unavailable>] extends [ResultOf<Method>]
      ? undefined
      : Wrong<"The result of onUnavailable (undefined for 'skip') does not match the return type of the method.">;

/**
 * The result that the caller receives when the lock is busy. For a function alone, the compiler infers both modes as
 * `BusyMode`, so only `'skip'` by itself means that `onBusy` is either that or a function.
 */
type Instead<BusyMode, BusyResult> =
  HasAnswer<BusyResult> extends true
    ? Awaited<BusyResult> | ([BusyMode] extends ['skip'] ? Fallback<BusyMode> : never)
    : Fallback<BusyMode>;

/** For a method without a result, `onBusy` may return `{}`, for example as the body of a response. */
type AnswerFor<Method, BusyResult> = [NoAnswer, Promise<void>] extends [BusyResult, Promise<ResultOf<Method>>]
  ? NoAnswer
  : BusyResult;

/** Whether `BusyResult` is the result of a function, which may be `any`. It is `unknown` in a plain `LockedOptions`. */
type HasAnswer<BusyResult> = 0 extends 1 & BusyResult
  ? true
  : unknown extends BusyResult
    ? false
    : [NoAnswer, BusyResult] extends [BusyResult, NoAnswer]
      ? false
      : true;

type AsyncMethod = (...args: never[]) => PromiseLike<unknown> | Observable<unknown>;

type KeyArguments<Key> = Key extends (...args: infer Args) => unknown ? Args : [];

/** Makes the optional parameters required. `Required` would keep their `undefined` with `exactOptionalPropertyTypes`. */
type Present<Given extends unknown[]> = {
  [Index in keyof Given]-?: Given extends Record<Index, unknown> ? Given[Index] : Exclude<Given[Index], undefined>;
};

/**
 * Whether the parameters of `Method` match `Needed`. The method may have additional parameters. It may also have
 * optional ones, whose values are checked at call time.
 */
type Fits<Needed extends unknown[], Method> = Method extends (...args: infer Given) => unknown
  ? Present<Given> extends [...Needed, ...unknown[]]
    ? true
    : false
  : false;

/**
 * The value that the method produces. An Observable may complete without a value, so its result includes `undefined`.
 */
type ResultOf<Method> = Method extends (...args: never[]) => Observable<infer Result>
  ? Result | undefined
  : Method extends (...args: never[]) => infer Result
    ? Awaited<Result>
    : never;
