import { setTimeout as sleep } from 'node:timers/promises';
import { MarkLocks } from '../../../lib/nest/nestjs-locks/mark-locks.js';
import { EDGE_CASE_KEYS } from '../../../lib/testing/conformance/edge-case-keys.js';
import { MARK_STORE_FIXTURES, type MarkStoreFixture } from '../../support/clients/mark-store-fixtures.js';
import { halfInQuickRun } from '../../support/rounds.js';

const CALLERS = 32;
/** A lease that does not expire during a test. */
const LONG_MS = 60_000;
/** A lease that a test lets expire. The test's earlier steps take less time than this. */
const SHORT_MS = 1_000;
/** Extra time after which a lease has also expired in the backend, however the backend rounds. */
const EXPIRY_MARGIN_MS = 50;
const BUSY = { acquired: false };
const DAY_MS = 24 * 60 * 60 * 1000;

describe.each(halfInQuickRun(0, MARK_STORE_FIXTURES))('the @nestjs/locks contract on $name', ({ start }) => {
  let backend: MarkStoreFixture;
  let first: MarkLocks;
  let second: MarkLocks;
  let key: string;
  let keyCount = 0;

  beforeAll(async () => {
    backend = await start();
    [first, second] = [new MarkLocks(backend.first, ''), new MarkLocks(backend.second, '')];
  }, 120_000);
  afterAll(() => backend.stop());
  beforeEach(() => (key = `key ${String(keyCount++)}`));

  const acquireToken = async (locks: MarkLocks, owner: string, ttl = LONG_MS): Promise<number> => {
    const result = await locks.acquire(key, owner, ttl);
    if (!result.acquired) throw new Error(`${owner} did not acquire the lock`);
    return result.fencingToken;
  };
  /** Makes `CALLERS` concurrent calls, alternating between the two clients, and returns their results. */
  const callConcurrently = <T>(call: (locks: MarkLocks, owner: string) => Promise<T>): Promise<T[]> =>
    Promise.all(Array.from({ length: CALLERS }, (_, i) => call(i % 2 === 0 ? first : second, `owner ${String(i)}`)));

  describe('acquire', () => {
    it('grants a free key to exactly one of many concurrent callers', async () => {
      const results = await callConcurrently((locks, owner) => locks.acquire(key, owner, LONG_MS));
      expect(results.filter(({ acquired }) => acquired)).toHaveLength(1);
    });

    it('grants a free key to exactly one of many concurrent calls by the same owner', async () => {
      const results = await callConcurrently((locks) => locks.acquire(key, 'a', LONG_MS));
      expect(results.filter(({ acquired }) => acquired)).toHaveLength(1);
    });

    it('reports a held key as busy, even to its holder', async () => {
      await acquireToken(first, 'a');
      expect([await first.acquire(key, 'a', LONG_MS), await second.acquire(key, 'b', LONG_MS)]).toEqual([BUSY, BUSY]);
    });

    it('grants a released key', async () => {
      await acquireToken(first, 'a');
      expect(await first.release(key, 'a')).toBe(true);
      await acquireToken(second, 'b');
    });

    it('grants an expired key to exactly one of many concurrent callers', async () => {
      await acquireToken(first, 'a', 1);
      await sleep(EXPIRY_MARGIN_MS);
      const results = await callConcurrently((locks, owner) => locks.acquire(key, owner, LONG_MS));
      expect(results.filter(({ acquired }) => acquired)).toHaveLength(1);
    });

    it('never fails during a concurrent release, and grants the key to the next call if no caller won it', async () => {
      for (let round = 0; round < 10; round++) {
        await acquireToken(first, 'holder');
        const release = first.release(key, 'holder');
        const results = await callConcurrently((locks, owner) => locks.acquire(key, owner, LONG_MS));
        expect(await release).toBe(true);
        const winners = results.flatMap(({ acquired }, i) => (acquired ? `owner ${String(i)}` : []));
        expect(winners.length).toBeLessThanOrEqual(1);
        const [winner = 'next'] = winners;
        if (winner === 'next') await acquireToken(second, winner);
        expect(await second.release(key, winner)).toBe(true);
      }
    });
  });

  it('issues safe integer tokens that increase across releases and expiries', async () => {
    const tokens = [0];
    for (let round = 0; round < 10; round++) {
      const locks = round % 2 === 0 ? first : second;
      tokens.push(await acquireToken(locks, 'a'));
      await locks.release(key, 'a');
      tokens.push(await acquireToken(locks, 'b', 1));
      await sleep(EXPIRY_MARGIN_MS);
    }
    expect(tokens.filter((token) => !Number.isSafeInteger(token))).toEqual([]);
    expect(tokens).toEqual([...new Set(tokens)].toSorted((a, b) => a - b));
  });

  describe('renew', () => {
    it('extends the lease from any process', async () => {
      await acquireToken(first, 'a', SHORT_MS);
      expect(await second.renew(key, 'a', LONG_MS)).toBe(true);
      await sleep(SHORT_MS + EXPIRY_MARGIN_MS);
      expect(await first.acquire(key, 'b', LONG_MS)).toEqual(BUSY);
    });

    it('returns true for all concurrent renewals', async () => {
      await acquireToken(first, 'a');
      expect(await callConcurrently((locks) => locks.renew(key, 'a', LONG_MS))).toEqual(Array(CALLERS).fill(true));
    });

    it('has no effect for an owner that does not hold the key', async () => {
      expect(await first.renew(key, 'a', LONG_MS)).toBe(false);
      await acquireToken(first, 'a', SHORT_MS);
      expect(await second.renew(key, 'b', LONG_MS)).toBe(false);
      await sleep(SHORT_MS + EXPIRY_MARGIN_MS);
      await acquireToken(second, 'b');
    });

    it('does not revive an expired or released lease', async () => {
      await acquireToken(first, 'a', 1);
      await sleep(EXPIRY_MARGIN_MS);
      expect(await first.renew(key, 'a', LONG_MS)).toBe(false);
      await acquireToken(first, 'b');
      await first.release(key, 'b');
      expect(await first.renew(key, 'b', LONG_MS)).toBe(false);
      await acquireToken(second, 'c');
    });
  });

  describe('release', () => {
    it('succeeds only once, from any process', async () => {
      await acquireToken(first, 'a');
      expect([await second.release(key, 'a'), await second.release(key, 'a')]).toEqual([true, false]);
    });

    it('succeeds for exactly one of many concurrent calls', async () => {
      await acquireToken(first, 'a');
      expect((await callConcurrently((locks) => locks.release(key, 'a'))).filter(Boolean)).toHaveLength(1);
    });

    it('has no effect for an owner that does not hold the key', async () => {
      expect(await first.release(key, 'a')).toBe(false);
      await acquireToken(first, 'a');
      expect(await second.release(key, 'b')).toBe(false);
      expect(await second.acquire(key, 'b', LONG_MS)).toEqual(BUSY);
    });

    it('returns false after the lease has expired', async () => {
      await acquireToken(first, 'a', 1);
      await sleep(EXPIRY_MARGIN_MS);
      expect(await first.release(key, 'a')).toBe(false);
    });
  });

  it('keeps a lease for the requested time, from fractional seconds to weeks', async () => {
    await acquireToken(first, 'a', SHORT_MS + SHORT_MS / 2);
    await sleep(SHORT_MS);
    expect(await first.acquire(key, 'b', LONG_MS)).toEqual(BUSY);
    await sleep(SHORT_MS / 2 + EXPIRY_MARGIN_MS);
    await acquireToken(first, 'b', 30 * DAY_MS);
    expect(await first.renew(key, 'b', 60 * DAY_MS)).toBe(true);
    await sleep(EXPIRY_MARGIN_MS);
    expect(await second.acquire(key, 'a', LONG_MS)).toEqual(BUSY);
  });

  it('distinguishes unusual and similar keys', async () => {
    const base = 'é'.repeat(499);
    const unusualKeys = [
      ...['', '\0', '\n', 'a\0', 'a\n', 'a\r\n', 'a\t', 'a\u007f', 'a\u0085', '\ud800', '\udfff', '\ufffd'],
      ...['é', 'e\u0301', 'a', 'a ', ' a', `${base}a`, `${base}b`, base, '\u{1f4a9}'.repeat(250)],
    ];
    const keys = [...new Set([...EDGE_CASE_KEYS, ...unusualKeys])];
    const tokens = await Promise.all(
      keys.map((candidate, i) => first.acquire(candidate, `owner ${String(i)}`, LONG_MS)),
    );
    expect(keys.filter((_, i) => !tokens[i]?.acquired)).toEqual([]);
    const released = await Promise.all(keys.map((candidate, i) => second.release(candidate, `owner ${String(i)}`)));
    expect(keys.filter((_, i) => !released[i])).toEqual([]);
  });

  it('distinguishes owners of any length and with any characters', async () => {
    const owners = ['a', 'a ', 'A', 'a\n', '', 'é', 'e\u0301', 'x'.repeat(5_000), `${'x'.repeat(5_000)}y`];
    for (const owner of owners) {
      await acquireToken(first, owner);
      for (const other of owners) if (other !== owner) expect(await second.release(key, other)).toBe(false);
      expect(await second.release(key, owner)).toBe(true);
    }
  });
});
