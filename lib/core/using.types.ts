// The parameters of the overloads of `using()`.

import type { Taken, UnavailableOption, UsingOptions } from './contract/options.js';
import type { Lease } from './lease/lease.js';
import type { LeaseSet } from './lease/lease-set.js';

export type Work<L, T> = (lease: L) => T | Promise<T>;

export type Skipping = UsingOptions & { readonly onBusy: 'skip' };

export type Throwing = UsingOptions & { readonly onBusy?: 'throw' | undefined };

export type Answering<BusyResult> = UsingOptions<BusyResult> & {
  readonly onBusy: (busy: Taken) => BusyResult | Promise<BusyResult>;
};

/** The compiler infers `Busy` as the whole type of `onBusy`. With explicit type arguments, `BusyResult` describes a function. */
export type WithFallback<Unavailable, Busy, BusyResult> = Omit<UsingOptions, 'onBusy'> & {
  readonly onUnavailable: Unavailable;
  readonly onBusy?: Busy | ((busy: Taken) => BusyResult | Promise<BusyResult>) | undefined;
};

/** The options of `using()`, with any `onBusy` and `onUnavailable`. */
type AnyUsingOptions<Busy, Unavailable> = Omit<UsingOptions, 'onBusy'> &
  UnavailableOption<Unavailable> & {
    /** What to do if the lock stays busy. See {@link UsingOptions.onBusy}. */
    readonly onBusy?: Busy | undefined;
  };

/**
 * One key or several. `Parameters` and typed mocks read only the last overload, with `unknown` or `any` as `Keys`. They
 * get the form for several keys that throws if a key is busy, on which existing mocks and wrappers rely.
 */
export type KeysArgument<Keys> = unknown extends Keys
  ? readonly string[]
  : Keys extends string
    ? Keys
    : readonly string[];

export type OptionsFor<Keys, Busy, Unavailable> = unknown extends Keys ? Throwing : AnyUsingOptions<Busy, Unavailable>;

export type LeaseFor<Keys> = unknown extends Keys ? LeaseSet : Keys extends string ? Lease : LeaseSet;
