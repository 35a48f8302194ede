import * as fc from 'fast-check';

export const anyKeyOf = <T extends object>(table: T) => fc.constantFrom(...(Object.keys(table) as (keyof T)[]));
