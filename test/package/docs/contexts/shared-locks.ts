export * from './any.js';

export interface Customer {
  readonly id: string;
  readonly plan: 'free' | 'pro';
}

export const text = 'lamp';
export const customer: Customer = { id: '7', plan: 'pro' };

export const searchIndex = (_text: string): Promise<string[]> => Promise.resolve([]);
export const exportData = (_customer: Customer): Promise<void> => Promise.resolve();
