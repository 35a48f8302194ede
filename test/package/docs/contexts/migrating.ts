import type { Redis } from 'ioredis';

export * from './any.js';

export declare const url: string;
export declare const client: Redis;

export const updateTotal = (_id: string): Promise<void> => Promise.resolve();

export class WalletService {
  debit(_userId: number, _orderId: number): Promise<void> {
    return Promise.resolve();
  }
}
