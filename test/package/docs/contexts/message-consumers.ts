import { Module } from '@nestjs/common';
import { type Observable, of } from 'rxjs';

export { lastValueFrom } from 'rxjs';
export { id } from './any.js';
export { Delivery, EntityManager, Item } from './transaction-checklist.js';

export class SnippetBase {
  protected readonly client = { send: (_pattern: string, id: string): Observable<string> => of(id) };
  protected readonly markPaid = (_id: string): Promise<void> => Promise.resolve();
}

@Module({})
export class AppModule {}
