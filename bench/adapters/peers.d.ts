// The parts of other lock libraries that we use. redlock, which the migration spec imports, has no usable types. Verrou and
// murlock are only installed by `npm run bench`, and the benchmarks must type-check without them.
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

declare module 'murlock' {
  export const MurLockModule: {
    forRoot(options: {
      readonly redisOptions: { readonly url: string };
      readonly wait: number;
      readonly maxAttempts: number;
      readonly logLevel: 'error';
    }): import('@nestjs/common').DynamicModule;
  };
  export class MurLockService {
    runWithLock<T>(key: string, releaseTime: number, wait: number | undefined, work: () => Promise<T>): Promise<T>;
  }
}
