// What both forms of `joinTransactions()` share. The unit of work decides who joins.

import { LockUsageError } from '../../../core/contract/errors.js';
import { clientScopes } from '../../transaction/scope/current-transaction.js';
import { checkQueryOutside } from '../../transaction/scope/query.checks.js';
import type { UnitOfWork } from '../../transaction/scope/unit-of-work.js';
import { isWrite } from '../../transaction/statements/is-write.js';

export const NESTED = 'A nested transaction';
export const NESTED_OPTIONS =
  'A nested transaction is part of the fenced one, so it cannot set an isolation level or an access mode. Remove that option.';
const BYPASS =
  'wrote on a connection or transaction from outside its fenced transaction. This is unsafe: the write is neither fenced ' +
  'nor rolled back. Use the injected client. If it is intended, wrap it in detached().';

/** What a query does with tables. */
export type Access = 'write' | 'read' | 'none';

export interface FencedScope<Tx> {
  readonly client: object;
  /** Valid only until the callback has ended. */
  readonly tx: Tx;
  readonly unit: UnitOfWork;
}

/** Returns the innermost fenced transaction on a matching client, even if it has ended or belongs to another caller. */
export function findScope<Tx>(matches: (client: object) => boolean): FencedScope<Tx> | undefined {
  return clientScopes.find(({ client, unit }) => unit !== undefined && matches(client)) as FencedScope<Tx> | undefined;
}

export function getAccess(sql: string): Access {
  if (isWrite(sql)) return 'write';
  return /\bFROM\b/i.test(sql) ? 'read' : 'none';
}

export function checkOutside(unit: UnitOfWork, access: Access): void {
  if (access !== 'none') checkQueryOutside(unit, access === 'write', BYPASS, 'fencing-caller-transaction');
}

/** Fails the call, even if the method catches the error. */
export function refuse(unit: UnitOfWork, message: string): never {
  throw unit.fail(new LockUsageError(message));
}

/**
 * Returns a view of `target` in which `members` replace its own. A test's spy on one of them changes only the view, and
 * so sees the calls both inside and outside a transaction. Other methods run on the view, so that their queries join.
 *
 * @param addMember May add a member when its name is used.
 */
export function overlay<T extends object>(target: T, members: object, addMember?: (name: string) => void): T {
  const getOwner = (name: string | symbol): object => {
    if (addMember && typeof name === 'string' && !Object.hasOwn(members, name)) addMember(name);
    return Object.hasOwn(members, name) ? members : target;
  };
  return new Proxy(target, {
    get: (_, name, view) => Reflect.get(getOwner(name), name, view) as unknown,
    set: (_, name, value, view) => Reflect.set(getOwner(name), name, value, view),
    defineProperty: (_, name, descriptor) => Reflect.defineProperty(getOwner(name), name, descriptor),
    getOwnPropertyDescriptor: (_, name) => Reflect.getOwnPropertyDescriptor(getOwner(name), name),
  });
}
