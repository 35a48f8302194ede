import { setTimeout as sleep } from 'node:timers/promises';
import { MarkLocks } from '../../../lib/nest/nestjs-locks/mark-locks.js';
import { EDGE_CASE_KEYS } from '../../../lib/testing/conformance/edge-case-keys.js';
import { MARKED_STORES, type MarkedStore } from '../../support/clients/marked-stores.js';

const CALLERS = 32;
/** Of leases that do not end while a test runs. */
const LONG = 60_000;
/** Of leases that a test sees the end of; its steps before that take less. */
const SHORT = 1_000;
/** A lease that has ended for its store, too, whatever it rounds. */
const OVER = 50;
const BUSY = { acquired: false };
const DAYS = 24 * 60 * 60 * 1000;

describe.each(MARKED_STORES)('the rules of a store of @nestjs/locks, on $name', ({ start }) => {
  let store: MarkedStore;
  let one: MarkLocks;
  let two: MarkLocks;
  let key: string;
  let keys = 0;

  beforeAll(async () => {
    store = await start();
    [one, two] = [new MarkLocks(store.one, ''), new MarkLocks(store.two, '')];
  }, 120_000);
  afterAll(() => store.stop());
  beforeEach(() => (key = `key ${String(keys++)}`));

  const tokenOf = async (locks: MarkLocks, owner: string, ttl = LONG): Promise<number> => {
    const answer = await locks.acquire(key, owner, ttl);
    if (!answer.acquired) throw new Error(`${owner} was refused`);
    return answer.fencingToken;
  };
  /** What all of them answer when they call at once, each second one from another process. */
  const atOnce = <T>(call: (locks: MarkLocks, owner: string) => Promise<T>): Promise<T[]> =>
    Promise.all(Array.from({ length: CALLERS }, (_, i) => call(i % 2 === 0 ? one : two, `owner ${String(i)}`)));

  describe('acquire', () => {
    it('gives a free key to one of many who ask at once', async () => {
      const answers = await atOnce((locks, owner) => locks.acquire(key, owner, LONG));
      expect(answers.filter(({ acquired }) => acquired)).toHaveLength(1);
    });

    it('gives it to one of many calls of the same owner', async () => {
      const answers = await atOnce((locks) => locks.acquire(key, 'a', LONG));
      expect(answers.filter(({ acquired }) => acquired)).toHaveLength(1);
    });

    it('refuses everybody while the key is held, the holder too', async () => {
      await tokenOf(one, 'a');
      expect([await one.acquire(key, 'a', LONG), await two.acquire(key, 'b', LONG)]).toEqual([BUSY, BUSY]);
    });

    it('gives a key that was released', async () => {
      await tokenOf(one, 'a');
      expect(await one.release(key, 'a')).toBe(true);
      await tokenOf(two, 'b');
    });

    it('gives a key whose lease has ended, to one of many who ask at once', async () => {
      await tokenOf(one, 'a', 1);
      await sleep(OVER);
      const answers = await atOnce((locks, owner) => locks.acquire(key, owner, LONG));
      expect(answers.filter(({ acquired }) => acquired)).toHaveLength(1);
    });

    it('beside a release never fails, and the next call gets the key where none of them did', async () => {
      for (let round = 0; round < 10; round++) {
        await tokenOf(one, 'holder');
        const release = one.release(key, 'holder');
        const answers = await atOnce((locks, owner) => locks.acquire(key, owner, LONG));
        expect(await release).toBe(true);
        const winners = answers.flatMap(({ acquired }, i) => (acquired ? `owner ${String(i)}` : []));
        expect(winners.length).toBeLessThanOrEqual(1);
        const [winner = 'next'] = winners;
        if (winner === 'next') await tokenOf(two, winner);
        expect(await two.release(key, winner)).toBe(true);
      }
    });
  });

  it('tokens are safe integers that grow over releases and ends of leases', async () => {
    const tokens = [0];
    for (let round = 0; round < 10; round++) {
      const locks = round % 2 === 0 ? one : two;
      tokens.push(await tokenOf(locks, 'a'));
      await locks.release(key, 'a');
      tokens.push(await tokenOf(locks, 'b', 1));
      await sleep(OVER);
    }
    expect(tokens.filter((token) => !Number.isSafeInteger(token))).toEqual([]);
    expect(tokens).toEqual([...new Set(tokens)].toSorted((a, b) => a - b));
  });

  describe('renew', () => {
    it('makes the lease longer, from any process', async () => {
      await tokenOf(one, 'a', SHORT);
      expect(await two.renew(key, 'a', LONG)).toBe(true);
      await sleep(SHORT + OVER);
      expect(await one.acquire(key, 'b', LONG)).toEqual(BUSY);
    });

    it('answers true to all who renew at once', async () => {
      await tokenOf(one, 'a');
      expect(await atOnce((locks) => locks.renew(key, 'a', LONG))).toEqual(Array(CALLERS).fill(true));
    });

    it('does nothing for others', async () => {
      expect(await one.renew(key, 'a', LONG)).toBe(false);
      await tokenOf(one, 'a', SHORT);
      expect(await two.renew(key, 'b', LONG)).toBe(false);
      await sleep(SHORT + OVER);
      await tokenOf(two, 'b');
    });

    it('does not bring back a lease that has ended, or was given back', async () => {
      await tokenOf(one, 'a', 1);
      await sleep(OVER);
      expect(await one.renew(key, 'a', LONG)).toBe(false);
      await tokenOf(one, 'b');
      await one.release(key, 'b');
      expect(await one.renew(key, 'b', LONG)).toBe(false);
      await tokenOf(two, 'c');
    });
  });

  describe('release', () => {
    it('works once, from any process', async () => {
      await tokenOf(one, 'a');
      expect([await two.release(key, 'a'), await two.release(key, 'a')]).toEqual([true, false]);
    });

    it('works for one of many who release at once', async () => {
      await tokenOf(one, 'a');
      expect((await atOnce((locks) => locks.release(key, 'a'))).filter(Boolean)).toHaveLength(1);
    });

    it('does nothing for others', async () => {
      expect(await one.release(key, 'a')).toBe(false);
      await tokenOf(one, 'a');
      expect(await two.release(key, 'b')).toBe(false);
      expect(await two.acquire(key, 'b', LONG)).toEqual(BUSY);
    });

    it('answers false when the lease has ended', async () => {
      await tokenOf(one, 'a', 1);
      await sleep(OVER);
      expect(await one.release(key, 'a')).toBe(false);
    });
  });

  it('a lease lasts as long as was asked for, of a part of a second and of weeks', async () => {
    await tokenOf(one, 'a', SHORT + SHORT / 2);
    await sleep(SHORT);
    expect(await one.acquire(key, 'b', LONG)).toEqual(BUSY);
    await sleep(SHORT / 2 + OVER);
    await tokenOf(one, 'b', 30 * DAYS);
    expect(await one.renew(key, 'b', 60 * DAYS)).toBe(true);
    await sleep(OVER);
    expect(await two.acquire(key, 'a', LONG)).toEqual(BUSY);
  });

  it('keeps all keys apart', async () => {
    const base = 'é'.repeat(499);
    const odd = [
      ...['', '\0', '\n', 'a\0', 'a\n', 'a\r\n', 'a\t', 'a\u007f', 'a\u0085', '\ud800', '\udfff', '\ufffd'],
      ...['é', 'e\u0301', 'a', 'a ', ' a', `${base}a`, `${base}b`, base, '\u{1f4a9}'.repeat(250)],
    ];
    const all = [...new Set([...EDGE_CASE_KEYS, ...odd])];
    const tokens = await Promise.all(all.map((each, i) => one.acquire(each, `owner ${String(i)}`, LONG)));
    expect(all.filter((_, i) => !tokens[i]?.acquired)).toEqual([]);
    const released = await Promise.all(all.map((each, i) => two.release(each, `owner ${String(i)}`)));
    expect(all.filter((_, i) => !released[i])).toEqual([]);
  });

  it('keeps owners apart, of any length and letters', async () => {
    const owners = ['a', 'a ', 'A', 'a\n', '', 'é', 'e\u0301', 'x'.repeat(5_000), `${'x'.repeat(5_000)}y`];
    for (const owner of owners) {
      await tokenOf(one, owner);
      for (const other of owners) if (other !== owner) expect(await two.release(key, other)).toBe(false);
      expect(await two.release(key, owner)).toBe(true);
    }
  });
});
