export * from './fencing.js';

export const bank = { transfer: (_from: number, _to: number, _amount: number) => Promise.resolve() };
export const audits = { insert: (_row: object) => Promise.resolve() };
