export * from './any.js';

export const readAll = (_signal: AbortSignal): Promise<string> => Promise.resolve('a report');
export const upload = (_id: string, _report: string): Promise<void> => Promise.resolve();
