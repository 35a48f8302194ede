import { randomUUID } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { isLong } from '../../../../lib/backends/sql/mysql/owner-column.js';
import { firstSharer } from '../../../../lib/backends/sql/shared-locks/sharers.js';
import {
  ECHO_MS,
  GRANT_MS,
  HEARD_MS,
  LEFT_AGAIN_MS,
  LONGEST_PLACE_WORD_MS,
  MAX_TURNS,
  SHARED_WORD,
} from '../../../../lib/backends/sql/table/lock-row.js';
import { WANTED_MS } from '../../../../lib/backends/sql/waiting/polling.js';
import { LOOK_EVERY_MS } from '../../../../lib/backends/sql/waiting/until-free.js';
import { OPERATION_TIMEOUT_MS } from '../../../../lib/core/contract/deadline.js';

/** The longest poll interval, with jitter. */
const POLL_MS = 1.25 * LOOK_EVERY_MS;

describe('the constants in docs/storage-formats.md', () => {
  it('have the documented values', () => {
    const rows = readFileSync('docs/storage-formats.md', 'utf8').matchAll(/^\| `([A-Z][\w.]+)` +\| (\d+) /gm);
    expect(Object.fromEntries([...rows].map(([, name, value]) => [name, Number(value)]))).toEqual({
      ...{ GRANT_MS, MAX_TURNS, ECHO_MS, HEARD_MS, LONGEST_PLACE_WORD_MS, LEFT_AGAIN_MS },
      ...{ WANTED_MS, LOOK_EVERY_MS, OPERATION_TIMEOUT_MS },
      'SHARED_WORD.enoughMs': SHARED_WORD.enoughMs,
      'SHARED_WORD.ms': SHARED_WORD.ms,
    });
  });

  it.each([
    ['a grace period does not block readers', ECHO_MS, HEARD_MS],
    ['the writers of an erased queue block readers', HEARD_MS, 3 * ECHO_MS],
    ['a format 1 writer is not mistaken for a permit waiter', LONGEST_PLACE_WORD_MS, LEFT_AGAIN_MS],
    ["a writer's marker in a shared row outlasts a poll interval", POLL_MS, SHARED_WORD.enoughMs],
    ['a fresh marker in a shared row is not written again', SHARED_WORD.enoughMs, SHARED_WORD.ms],
    ['a provisional grant outlasts its confirmation', OPERATION_TIMEOUT_MS, GRANT_MS],
    ['a provisional grant outlasts a poll interval', POLL_MS, GRANT_MS],
  ])('ensure that %s', (_, shorter, longer) => {
    expect(shorter).toBeLessThan(longer);
  });

  it("ensure that a live writer's marker never looks abandoned", () => {
    expect(LEFT_AGAIN_MS).toBeLessThanOrEqual(WANTED_MS / 2 - POLL_MS);
  });

  it("ensure that the first shared holder fits into MySQL's column", () => {
    expect(isLong(firstSharer(randomUUID(), Number.MAX_SAFE_INTEGER))).toBe(false);
  });
});
