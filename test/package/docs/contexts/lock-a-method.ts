import { type Observable, of } from 'rxjs';

interface Item {
  readonly id: string;
}

export { lastValueFrom } from 'rxjs';
export { id } from './any.js';

export const orderId = 7;

export class SnippetBase {
  protected readonly items = { findOneBy: (item: Item): Promise<Item | null> => Promise.resolve(item) };
  protected readonly orders = { isPaid: (_id: number): Promise<boolean> => Promise.resolve(false) };
  protected readonly client = { send: (_pattern: string, id: number): Observable<number> => of(id) };
}

export const uploadToCatalog = (_item: Item): Promise<void> => Promise.resolve();

export class CurrentTenant {
  readonly id = 'acme';
}
