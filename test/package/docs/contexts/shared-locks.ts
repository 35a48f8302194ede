export * from './any.js';

export interface Customer {
  readonly id: string;
  readonly plan: 'free' | 'pro';
}

export const account = 'shop';
export const customer: Customer = { id: '7', plan: 'pro' };

export const searchIndex = (_text: string): Promise<string[]> => Promise.resolve([]);
export const rebuildIndex = (): Promise<void> => Promise.resolve();
export const callPartner = (_account: string): Promise<string> => Promise.resolve('a response');
export const exportData = (_customer: Customer): Promise<void> => Promise.resolve();
