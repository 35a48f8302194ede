import { runInThisContext } from 'node:vm';
import { type WarningId, WARNINGS } from './warning-catalogue.js';

/** Emits a process warning of type `LockWarning`. Applications filter on its `code`, `id` or `unsafe`. */
export function warn(id: WarningId, message: string, detail?: string): void {
  const code = `NESTJS_LOCKED_${id.slice(0, id.indexOf('-')).toUpperCase()}`;
  const fields = { name: 'LockWarning', code, id, unsafe: WARNINGS[id] !== 'notice' };
  // Node rejects an Error of another realm, such as Jest's sandbox.
  const NodeError = runInThisContext('Error') as ErrorConstructor;
  process.emitWarning(Object.assign(new NodeError(message), fields, detail !== undefined && { detail }));
}

/** Bounds the memory and the output of {@link warnOnce}, because a subject may come from a user's input. */
const MAX_SUBJECTS = 100;
const warnedSubjects = new Map<WarningId, Set<string>>();

/** Like {@link warn}, but only once per process for each subject. A function saves the cost of a message that is not needed. */
export function warnOnce(id: WarningId, message: string, subject?: string): void;
export function warnOnce(id: WarningId, createMessage: () => string, subject: string): void;

export function warnOnce(id: WarningId, message: string | (() => string), subject = String(message)): void {
  const subjects = warnedSubjects.get(id) ?? new Set();
  if (subjects.has(subject) || subjects.size >= MAX_SUBJECTS) return;
  warnedSubjects.set(id, subjects.add(subject));
  warn(id, typeof message === 'string' ? message : message());
}
