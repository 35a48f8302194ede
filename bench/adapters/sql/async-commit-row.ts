import type { LockAdapter, AdapterSettings } from '../../support/adapter.js';
import { DELETE, open as openRow } from './row.js';

/**
 * The bare-row baseline on PostgreSQL, with the same durability as nestjs-locked: its DELETE commits asynchronously.
 */
export function open(settings: AdapterSettings): Promise<LockAdapter> {
  return openRow(settings, {
    ...DELETE,
    text: `${DELETE.text} AND set_config('synchronous_commit', 'off', true) = 'off'`,
  });
}
