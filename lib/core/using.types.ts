// The parameters of the overloads of `using()`. Each overload returns all the results that its options allow.

import type { LockBackendError } from './contract/errors.js';
import type { Taken, UnavailableOption, UsingOptions } from './contract/options.js';
import type { Lease } from './lease/lease.js';
import type { LeaseSet } from './lease/lease-set.js';

export type Work<L, T> = (lease: L) => T | Promise<T>;

/** Allows only an `onUnavailable` that throws or gives a `Result`. Without it, options in a variable could have any. */
type UnavailableWith<Result> = UnavailableOption<
  'throw' | (undefined extends Result ? 'skip' : never) | ((error: LockBackendError) => Result | Promise<Result>)
>;

export type Skipping<T> = UsingOptions & UnavailableWith<T | undefined> & { readonly onBusy: 'skip' };

export type Throwing<T> = UsingOptions & UnavailableWith<T> & { readonly onBusy?: 'throw' | undefined };

export type Answering<T, BusyResult> = UsingOptions<BusyResult> &
  UnavailableWith<T | BusyResult> & { readonly onBusy: (busy: Taken) => BusyResult | Promise<BusyResult> };

/** The compiler infers `Busy` as the whole type of `onBusy`. With explicit type arguments, `BusyResult` describes a function. */
export type WithFallback<Unavailable, Busy, BusyResult> = Omit<UsingOptions, 'onBusy'> & {
  readonly onUnavailable: Unavailable;
  readonly onBusy?: Busy | ((busy: Taken) => BusyResult | Promise<BusyResult>) | undefined;
};

/** The options of `using()`, with any `onBusy` and `onUnavailable`. */
export type AnyUsingOptions<Busy, Unavailable> = Omit<UsingOptions, 'onBusy'> &
  UnavailableOption<Unavailable> & {
    /** What to do if the lock stays busy. See {@link UsingOptions.onBusy}. */
    readonly onBusy?: Busy | undefined;
  };

/**
 * One key or several. `Parameters` and typed mocks read only the last overload, with `unknown` or `any` as `Keys`. They
 * get the form for several keys, on which existing mocks rely.
 */
export type KeysArgument<Keys> = unknown extends Keys
  ? readonly string[]
  : Keys extends string
    ? Keys
    : readonly string[];

export type LeaseFor<Keys> = unknown extends Keys ? LeaseSet : Keys extends string ? Lease : LeaseSet;
