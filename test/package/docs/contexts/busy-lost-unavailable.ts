export * from './any.js';

export const userId = 7;

export const readAll = (_signal: AbortSignal): Promise<string> => Promise.resolve('a report');
export const sendReminder = (_id: number): Promise<void> => Promise.resolve();
export const upload = (_id: string, _report: string): Promise<void> => Promise.resolve();
