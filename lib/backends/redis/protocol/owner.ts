import type { AcquireRequest } from '../../../core/contract/backend.js';

/**
 * Encodes the lock mode in the owner ID that Redis stores: `<owner>` for an exclusive lock, `<owner>~` for a shared
 * lock, and `<owner>~<permits>` for a permit. Queue entries, lock values and notifications therefore need no separate
 * mode field.
 */
export function encodeOwner({ owner, mode, permits }: Pick<AcquireRequest, 'owner' | 'mode' | 'permits'>): string {
  return mode === 'shared' ? `${owner}~${permits === undefined ? '' : String(permits)}` : owner;
}

export function isSharedOwner(owner: string): boolean {
  return owner.includes('~');
}
