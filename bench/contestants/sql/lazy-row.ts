import type { Contestant, ContestantSettings } from '../../support/contestant.js';
import { DELETE, open as openRow } from './row.js';

/** The bare row on PostgreSQL, as durable as our lock: its DELETE does not wait for the disk. */
export function open(settings: ContestantSettings): Promise<Contestant> {
  return openRow(settings, {
    ...DELETE,
    text: `${DELETE.text} AND set_config('synchronous_commit', 'off', true) = 'off'`,
  });
}
