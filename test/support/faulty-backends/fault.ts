import { type AcquireRequest, type Hold, isBusy, type LockBackend } from '../../../lib/core/contract/backend.js';

/** Takes a correct backend and returns a factory of faulty clients. */
export type Fault = (base: LockBackend) => () => LockBackend;

/** Faults by description, each with the titles of the conformance rules that must detect it. */
export type Faults = Readonly<Record<string, { readonly fault: Fault; readonly rules: readonly string[] }>>;

/** A fault that overrides members of the client. */
export function clientFault(overrides: (base: LockBackend) => Partial<LockBackend>): Fault {
  return (base) => {
    const client: LockBackend = {
      name: base.name,
      waits: base.waits,
      maxTurns: base.maxTurns,
      acquire: (request) => base.acquire(request),
      freed: (...args) => freed(base, ...args),
      abandon: (...args) => base.abandon(...args),
      ping: () => base.ping(),
      ...overrides(base),
    };
    return () => client;
  };
}

type HoldOverrides = (hold: Hold, request: AcquireRequest) => Partial<Hold> | Promise<Partial<Hold>>;

/** A fault that overrides members of every granted hold. */
export function holdFault(overrides: HoldOverrides): Fault {
  return clientFault((base) => ({ acquire: overrideHolds(base, overrides) }));
}

/** Returns an `acquire` that overrides members of the holds that it grants. */
export function overrideHolds(base: LockBackend, overrides: HoldOverrides): LockBackend['acquire'] {
  return async (request) => {
    const result = await base.acquire(request);
    return isBusy(result) ? result : { ...result, ...(await overrides(result, request)) };
  };
}

export function renew(hold: Hold, leaseMs: number): Promise<number | false> {
  return hold.renew?.(leaseMs) ?? Promise.resolve(false);
}

export function freed(backend: LockBackend, ...args: Parameters<LockBackend['freed'] & {}>): Promise<void> {
  return backend.freed?.(...args) ?? Promise.resolve();
}

export function never(): Promise<never> {
  return new Promise(() => undefined);
}
