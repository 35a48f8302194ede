// The parts of other lock libraries that the benchmarks use. These libraries either have no usable types or are only installed by
// `npm run bench`, and the benchmarks must type-check without them.
declare module 'redlock' {
  import type { Redis } from 'ioredis';

  export interface Lock {
    readonly value: string;
  }
  export class ExecutionError extends Error {}
  export default class Redlock {
    constructor(
      clients: Iterable<Redis>,
      settings: {
        readonly retryCount: number;
        readonly retryDelay: number;
        readonly retryJitter: number;
        readonly automaticExtensionThreshold?: number;
      },
    );
    using<T>(resources: string[], durationMs: number, routine: (signal: AbortSignal) => Promise<T>): Promise<T>;
    on(event: 'error', listener: (error: unknown) => void): this;
    acquire(resources: string[], durationMs: number): Promise<Lock>;
    release(lock: Lock, settings: { readonly retryCount: number }): Promise<unknown>;
    quit(): Promise<void>;
  }
}

declare module 'ioredis-lock' {
  import type { Redis } from 'ioredis';

  export class LockAcquisitionError extends Error {}
  export class LockReleaseError extends Error {}
  export function createLock(
    client: Redis,
    options: { readonly timeout: number; readonly retries: number; readonly delay: number },
  ): { acquire(key: string): Promise<unknown>; release(): Promise<unknown> };
}

declare module 'async-mutex' {
  export class Mutex {
    runExclusive<T>(work: () => Promise<T> | T): Promise<T>;
  }
}

declare module 'redlock-universal' {
  import type { Redis } from 'ioredis';

  export interface LockHandle {
    readonly id: string;
  }
  export const IoredisAdapter: new (client: Redis) => object;
  export class LockAcquisitionError extends Error {}
  export function createLock(options: {
    readonly adapter: object;
    readonly key: string;
    readonly ttl: number;
    readonly retryAttempts: number;
    readonly retryDelay: number;
    readonly performance: 'lean';
  }): { acquire(): Promise<LockHandle>; release(handle: LockHandle): Promise<boolean> };
}

declare module 'simple-redis-mutex' {
  export function lock(
    client: object,
    key: string,
    options: {
      readonly timeout: number;
      readonly pollingInterval: number;
      readonly failAfter: number;
      readonly onFail: () => void;
    },
  ): Promise<() => Promise<void>>;
}

declare module '@verrou/core' {
  interface Lock {
    acquire(options: { readonly retry: { readonly delay: number; readonly timeout: number } }): Promise<boolean>;
    release(): Promise<void>;
  }
  export class E_LOCK_NOT_OWNED extends Error {}
  export class Verrou {
    constructor(options: { readonly default: string; readonly stores: Record<string, { readonly driver: object }> });
    createLock(key: string, ttlMs: number): Lock;
  }
}

declare module '@verrou/core/drivers/redis' {
  export function redisStore(options: { readonly connection: import('ioredis').Redis }): object;
}

declare module '@verrou/core/drivers/knex' {
  export function knexStore(options: { readonly connection: import('knex').Knex }): object;
}
