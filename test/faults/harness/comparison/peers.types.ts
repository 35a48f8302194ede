/* The parts of redlock and Verrou that the comparison uses. redlock does not export its types, and Verrou is optional. */
import type { Redis } from 'ioredis';

interface RedlockLock {
  readonly expiration: number;
  extend(durationMs: number): Promise<RedlockLock>;
  release(): Promise<unknown>;
}

export interface RedlockClient {
  acquire(resources: string[], durationMs: number): Promise<RedlockLock>;
  using(resources: string[], durationMs: number, routine: (signal: AbortSignal) => Promise<void>): Promise<void>;
}

export interface RedlockModule {
  readonly default: new (
    clients: Redis[],
    settings: { retryCount: number; automaticExtensionThreshold: number },
  ) => RedlockClient;
}

interface VerrouLock {
  acquire(options: { retry: { delay: number } }): Promise<boolean>;
  extend(): Promise<void>;
  isExpired(): boolean;
  release(): Promise<void>;
}

export interface VerrouModule {
  readonly Verrou: new (options: { default: string; stores: Record<string, { driver: object }> }) => {
    createLock(key: string, ttlMs: number): VerrouLock;
  };
}

export interface VerrouRedisModule {
  readonly redisStore: (options: { connection: Redis }) => object;
}
