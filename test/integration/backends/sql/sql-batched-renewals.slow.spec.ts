import { jest } from '@jest/globals';
import type { LockTable, SentAt } from '../../../../lib/backends/sql/table/lock-table.js';
import { systemClock } from '../../../../lib/core/time/clock.js';
import { allowWarnings } from '../../../support/allow-warnings.js';
import { withSql } from '../../../support/clients/with-sql.js';
import { type Engine, SqlFixture } from '../../../support/fixtures/sql.fixture.js';

const LEASE_MS = 600_000;
const RENEWED_MS = 2 * LEASE_MS;
const POOL_SIZE = 5;
/** The renewal of this key waits for its row, so that later keys go into a batch. */
const FILLER_KEY = 'filler';

function listKeys(prefix: string, count: number): string[] {
  return Array.from({ length: count }, (_, i) => `${prefix} ${String(i)}`);
}

describe.each<Engine>(['postgres', 'mariadb'])('%s: batched renewals', (engine) => {
  let fixture: SqlFixture;
  let table: LockTable;

  beforeAll(async () => {
    fixture = await SqlFixture.start(engine);
  }, 120_000);
  beforeEach(async () => {
    table = await fixture.table(undefined, 60_000);
    await take([FILLER_KEY]);
  });
  afterEach(async () => {
    await table.close();
    await fixture.clear();
  });
  afterAll(() => fixture.stop());

  async function take(keys: readonly string[], owner = 'ann'): Promise<void> {
    await Promise.all(keys.map(async (key) => await table.acquire(key, owner, 1, LEASE_MS)));
  }

  const renew = async (key: string, leaseMs = RENEWED_MS): Promise<SentAt | undefined> =>
    await table.renew(key, 'ann', leaseMs);

  /** Runs `work` while a transaction locks the rows of `keys`, and their renewals are under way. */
  async function withLockedRows<T>(keys: readonly string[], work: () => Promise<T>): Promise<T> {
    return await withSql(fixture.server.adminUrl, async (admin) => {
      await admin('BEGIN');
      for (const key of keys) await admin(`SELECT 1 FROM nestjs_locked WHERE name = '${key}' FOR UPDATE`);
      const renewals = Promise.allSettled(keys.map((key) => renew(key)));
      try {
        return await work();
      } finally {
        await admin('COMMIT');
        await renewals;
      }
    });
  }

  /** Returns the results of `calls`, which are batched. */
  const runBatched = <T>(calls: () => Promise<T>[]): Promise<T[]> =>
    withLockedRows([FILLER_KEY], () => Promise.all(calls()));

  const renewBatched = (keys: readonly string[]) => runBatched(() => keys.map((key) => renew(key)));
  const countRenewed = (): Promise<number> =>
    fixture.count(`name NOT LIKE 'filler%' AND expires_at > ${String(Date.now() + LEASE_MS)}`);

  /** Reopens the table behind a proxy, which counts the statements. `keys` stay held. */
  async function connectThroughProxy(keys: readonly string[]) {
    const proxy = await fixture.proxy();
    await table.close();
    await fixture.clear();
    table = await fixture.table(proxy.url, 60_000);
    await take([FILLER_KEY, ...keys]);
    const sent = { singles: 0, batches: 0 };
    const countKeys = (request: Buffer): number =>
      keys.filter((key) => request.includes(key) || request.includes(Buffer.from(key).toString('hex'))).length;
    proxy.filter((direction, chunk) => {
      const count = direction === 'toServer' ? countKeys(chunk) : 0;
      if (count > 0) sent[count === 1 ? 'singles' : 'batches']++;
      return chunk;
    });
    return { proxy, sent, isBatch: (request: Buffer) => countKeys(request) > 1 };
  }

  /** No key is a part of another one. */
  const KEYS = listKeys('key', 20).map((key) => `${key}.`);

  it('renews the keys that wait for a connection with one statement', async () => {
    const { sent } = await connectThroughProxy(KEYS);
    expect(await withFrozenClock(() => renewBatched(KEYS))).not.toContain(undefined);
    expect(sent).toEqual({ singles: 0, batches: 1 });
    expect(await countRenewed()).toBe(KEYS.length);
  });

  it('renews keys whatever characters they contain', async () => {
    const keys = ['NULL', 'a,b', '{"', 'back\\slash', "it's", ' ', 'é', 'É', '😀', 'x'.repeat(512)];
    await take([...keys, 'e', 'null']);
    expect(await renewBatched(keys)).not.toContain(undefined);
    expect(await countRenewed()).toBe(keys.length);
  });

  it('gives each key its own lease, which starts no earlier than the reported time', async () => {
    const leases = Object.entries({ z: 2 * LEASE_MS, a: 3 * LEASE_MS });
    await take(['z', 'a']);
    const [before, beforeMono] = [Date.now(), performance.now()];
    const times = await runBatched(() => leases.map(([key, ms]) => renew(key, ms)));
    for (const [i, [key, ms]] of leases.entries()) {
      const renewedAt = Number((await fixture.row(key))['expires_at']) - ms;
      // Both wall-clock times are rounded to ms.
      expect(renewedAt).toBeGreaterThanOrEqual(before + (times[i]! - beforeMono) - 2);
      expect(renewedAt).toBeLessThanOrEqual(Date.now());
    }
  });

  it('changes only the expiry of a row that has a queue and a wait marker', async () => {
    await take(['k']);
    const waiter = await fixture.table();
    await waiter.acquire('k', 'bob', 1, LEASE_MS, true);
    await waiter.waitExclusive('k', { ttlMs: LEASE_MS, refreshBelowMs: LEASE_MS });
    await waiter.close();
    const before = await fixture.row('k');
    expect(await renewBatched(['k'])).not.toContain(undefined);
    expect({ ...(await fixture.row('k')), expires_at: 0 }).toEqual({ ...before, expires_at: 0 });
    expect(await countRenewed()).toBe(1);
  });

  it('neither renews nor revives a lease that has ended', async () => {
    await take(['expired', 'released', 'deleted', 'held']);
    await take(['other', 'queued'], 'bob');
    await table.acquire('queued', 'ann', 1, LEASE_MS, true);
    await table.release('released', 'ann', { used: 1, keepMs: LEASE_MS });
    await fixture.sql(`UPDATE nestjs_locked SET expires_at = 1 WHERE name = 'expired'`);
    await fixture.sql(`DELETE FROM nestjs_locked WHERE name = 'deleted'`);
    const ended = ['expired', 'released', 'deleted', 'other', 'queued'];
    const readRows = () => Promise.all(ended.map((key) => fixture.row(key)));
    const before = await readRows();
    expect(await renewBatched([...ended, 'held'])).toEqual([...ended.map(() => undefined), expect.any(Number)]);
    expect(await readRows()).toEqual(before);
  });

  it.each([
    ['renews it afterwards', 'wanted_until = 0', expect.any(Number)],
    ['reports its loss if the transaction ends the lease', 'expires_at = 1', undefined],
  ])('keeps the other keys in their batch while a transaction locks one row, and %s', async (_, change, result) => {
    const { sent } = await connectThroughProxy(KEYS);
    const [lockedKey = '', ...others] = KEYS;
    await withSql(fixture.server.adminUrl, async (admin) => {
      await admin('BEGIN');
      await admin(`UPDATE nestjs_locked SET ${change} WHERE name = '${lockedKey}'`);
      const locked = renew(lockedKey);
      expect(await withFrozenClock(() => Promise.all(others.map((key) => renew(key))))).not.toContain(undefined);
      expect(await countRenewed()).toBe(others.length);
      // The renewal that waits for the row holds no other row, so the transaction cannot deadlock with it.
      await admin(`SELECT 1 FROM nestjs_locked WHERE name = '${others[0]!}' FOR UPDATE`);
      await admin('COMMIT');
      expect(await locked).toEqual(result);
    });
    expect(sent).toEqual({ singles: 1, batches: 1 });
  });

  it('renews other keys, and reports a lost lease, while more rows are locked than the pool has connections', async () => {
    const locked = listKeys('locked', 4 * POOL_SIZE);
    await take([...locked, 'held', 'lost']);
    await fixture.sql(`UPDATE nestjs_locked SET expires_at = 1 WHERE name = 'lost'`);
    await withLockedRows(locked, async () => {
      for (let i = 0; i < 3; i++) expect(await renew('held')).toEqual(expect.any(Number));
      expect(await renew('lost')).toBeUndefined();
    });
  });

  it('does not take a locked row for a lost lease', async () => {
    await take(['k']);
    await withLockedRows([FILLER_KEY, 'k'], () => expect(renew('k')).rejects.toThrow('its row stayed locked'));
  });

  it('renews each key alone if the reply to its batch is lost, and goes on batching', async () => {
    const { proxy, sent, isBatch } = await connectThroughProxy(KEYS);
    await fixture.sql(`UPDATE nestjs_locked SET expires_at = 1 WHERE name = '${KEYS[0]!}'`);
    await withFrozenClock(async () => {
      const [, results] = await Promise.all([proxy.dropNextReply(isBatch), renewBatched(KEYS)]);
      expect(results).toEqual(KEYS.map((_, i): unknown => (i === 0 ? undefined : expect.any(Number))));
      expect(sent).toEqual({ singles: KEYS.length, batches: 1 });
      await renewBatched(KEYS.slice(1));
      expect(sent).toEqual({ singles: KEYS.length, batches: 2 });
    });
  });

  it('fails only the renewal that the database rejects', async () => {
    allowWarnings(/refused a batch of lease renewals/);
    await take(['refused', 'accepted']);
    const limit = String(Date.now() + 1.5 * LEASE_MS);
    await fixture.sql(`ALTER TABLE nestjs_locked ADD CHECK (name <> 'refused' OR expires_at < ${limit})`);
    const results = await runBatched(() => [renew('refused').catch((error: unknown) => error), renew('accepted')]);
    expect(results).toMatchObject([
      engine === 'postgres' ? { code: '23514' } : { sqlState: '23000' },
      expect.any(Number),
    ]);
    expect(await countRenewed()).toBe(1);
  });
});

/** A stall could otherwise close a batch early, or end a pause of batching. */
async function withFrozenClock<T>(work: () => Promise<T>): Promise<T> {
  const clock = jest.spyOn(systemClock, 'mono').mockReturnValue(performance.now());
  try {
    return await work();
  } finally {
    clock.mockRestore();
  }
}
