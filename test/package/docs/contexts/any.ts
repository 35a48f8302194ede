/* What all pages may use without declaring it: locks, in memory, and what an application has around them. */
import { Inject, Module } from '@nestjs/common';
import { Locker, LockService, memory } from 'nestjs-locked';

/** The class around a method that stands alone. */
export class Here {
  @Inject(LockService)
  protected readonly locks!: LockService;
}

export const locks = new LockService(new Map([['default', new Locker(memory())]]));

/** Values for the parameters of methods, by their names. */
export const id = '7';
export const sku = 'lamp';
export const from = 'a';
export const to = 'b';
export const amount = 5;

export const readAll = (): Promise<string> => Promise.resolve('a report');
export const writeAudit = (_id: string): Promise<void> => Promise.resolve();

@Module({})
export class CacheModule {}
