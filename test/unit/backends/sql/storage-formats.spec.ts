import { randomUUID } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { exceedsOwnerColumn } from '../../../../lib/backends/sql/mysql/owner-column.js';
import { encodeFirstHolder } from '../../../../lib/backends/sql/shared-locks/shared-holder-list.js';
import {
  MARKER_GRACE_MS,
  PROVISIONAL_GRANT_MS,
  MIN_WRITER_MARKER_MS,
  STALE_WRITER_MARKER_MS,
  MAX_TURNS,
  WRITER_MARKER,
} from '../../../../lib/backends/sql/table/lock-row.js';
import { MARKER_TTL_MS } from '../../../../lib/backends/sql/waiting/poll-schedule.js';
import { FALLBACK_POLL_MS } from '../../../../lib/backends/sql/waiting/wait-until-free.js';
import { OPERATION_TIMEOUT_MS } from '../../../../lib/core/contract/deadline.js';

/** The longest poll interval, with jitter. */
const POLL_MS = 1.25 * FALLBACK_POLL_MS;

describe('the constants in docs/internals/storage-formats.md', () => {
  it('have the documented values', () => {
    const rows = readFileSync('docs/internals/storage-formats.md', 'utf8').matchAll(/^\| `([A-Z][\w.]+)` +\| (\d+) /gm);
    expect(Object.fromEntries([...rows].map(([, name, value]) => [name, Number(value)]))).toEqual({
      PROVISIONAL_GRANT_MS,
      MAX_TURNS,
      MARKER_GRACE_MS,
      MIN_WRITER_MARKER_MS,
      STALE_WRITER_MARKER_MS,
      'WRITER_MARKER.refreshBelowMs': WRITER_MARKER.refreshBelowMs,
      'WRITER_MARKER.ttlMs': WRITER_MARKER.ttlMs,
      MARKER_TTL_MS,
      FALLBACK_POLL_MS,
      OPERATION_TIMEOUT_MS,
    });
  });

  it.each([
    ['a grace period does not block readers', MARKER_GRACE_MS, MIN_WRITER_MARKER_MS],
    ['the writers of an erased queue block readers', MIN_WRITER_MARKER_MS, 3 * MARKER_GRACE_MS],
    ["a writer's marker in a shared row outlasts a poll interval", POLL_MS, WRITER_MARKER.refreshBelowMs],
    ['a fresh marker in a shared row is not rewritten', WRITER_MARKER.refreshBelowMs, WRITER_MARKER.ttlMs],
    ['a provisional grant outlasts its confirmation', OPERATION_TIMEOUT_MS, PROVISIONAL_GRANT_MS],
    ['a provisional grant outlasts a poll interval', POLL_MS, PROVISIONAL_GRANT_MS],
  ])('ensure that %s', (_, shorter, longer) => {
    expect(shorter).toBeLessThan(longer);
  });

  it("ensure that a live writer's marker never looks stale", () => {
    expect(STALE_WRITER_MARKER_MS).toBeLessThanOrEqual(MARKER_TTL_MS / 2 - POLL_MS);
  });

  it("ensure that the first shared holder fits into MySQL's column", () => {
    expect(exceedsOwnerColumn(encodeFirstHolder(randomUUID(), Number.MAX_SAFE_INTEGER))).toBe(false);
  });
});
