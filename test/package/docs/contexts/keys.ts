import { SnippetBase as Base } from './any.js';

export { buildReport, id } from './any.js';

export const userId = 7;
export const idempotencyKey = 'A1';

export class SnippetBase extends Base {
  protected findOrCreateOrder(_userId: number, _id: string | undefined): Promise<string> {
    return Promise.resolve('an order');
  }
}
