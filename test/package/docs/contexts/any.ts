/* Names that every page can use without declaring them: an in-memory LockService, and stubs of application code. */
import { Inject, Module } from '@nestjs/common';
import { Locker, LockService, memory } from 'nestjs-locked';

/** The base class for snippets that show a method without its class. */
export class SnippetBase {
  @Inject(LockService)
  protected readonly locks!: LockService;
}

export const locks = new LockService(new Map([['default', new Locker(memory())]]));

/** Arguments for the methods in snippets, matched by parameter name. */
export const id = '7';
export const sku = 'lamp';
export const from = 'a';
export const to = 'b';
export const amount = 5;

export const buildReport = (_id: string): Promise<string> => Promise.resolve('a report');
export const readAll = (): Promise<string> => Promise.resolve('a report');

@Module({})
export class CacheModule {}
