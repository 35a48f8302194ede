import type { AcquireRequest } from '../../../core/contract/backend.js';

/**
 * The name under which a request is known to Redis. One that shares the key says so in it, with the number of permits that it names:
 * so queue, lock and messages need no other form.
 */
export function encodeOwner({ owner, mode, permits }: Pick<AcquireRequest, 'owner' | 'mode' | 'permits'>): string {
  return mode === 'shared' ? `${owner}~${permits === undefined ? '' : String(permits)}` : owner;
}

export function isSharedOwner(owner: string): boolean {
  return owner.includes('~');
}
