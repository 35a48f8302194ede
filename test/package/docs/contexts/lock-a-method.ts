interface Item {
  readonly id: string;
}

export { id } from './any.js';

export class SnippetBase {
  protected readonly items = { findOneBy: (item: Item): Promise<Item | null> => Promise.resolve(item) };
}

export const uploadToCatalog = (_item: Item): Promise<void> => Promise.resolve();
