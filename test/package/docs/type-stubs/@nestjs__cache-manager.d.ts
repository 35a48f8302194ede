import type { DynamicModule } from '@nestjs/common';

export interface Cache {
  get<T>(key: string): Promise<T | undefined>;
  set<T>(key: string, value: T, ttl?: number): Promise<T>;
}
export declare const CACHE_MANAGER: unique symbol;
export declare const CacheModule: {
  register(options?: { readonly stores?: readonly object[] }): DynamicModule;
};
