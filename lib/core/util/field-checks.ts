/* Checks for the fields of records that other processes have written. */

import { isObject } from './is-object.js';

type Check = (value: unknown) => boolean;
export type Fields<T> = Readonly<Record<keyof T, Check>>;

export const isText: Check = (value) => typeof value === 'string';
export const isBoolean: Check = (value) => typeof value === 'boolean';
export const isToken: Check = (value) => typeof value === 'string' && /^\d{1,40}$/.test(value);
/** The limit keeps every time within the range of `Date`. */
export const isNumber: Check = (value) => typeof value === 'number' && Math.abs(value) <= 1e15;
/** The limit bounds the work that an invalid record can cause. */
export const isCount: Check = (value) => Number.isInteger(value) && Number(value) >= 0 && Number(value) <= 1e6;

export function optional(check: Check): Check {
  return (value) => value === undefined || check(value);
}

export function listOf(check: Check): Check {
  return (value) => Array.isArray(value) && value.every(check);
}

export function objectOf(fields: Readonly<Record<string, Check>>): Check {
  return (value) => hasFields(value, fields);
}

export function hasFields(value: unknown, fields: Readonly<Record<string, Check>>): boolean {
  if (!isObject(value)) return false;
  for (const name in fields) if (!fields[name]?.(value[name])) return false;
  return true;
}
