import { randomUUID } from 'node:crypto';
import { pollUntil } from '../../../support/timing/poll-until.js';
import type { Database } from './database.js';
import type { Ending, OpenTransaction, Outcome, Writer } from './writer.js';

const TICK = new Date(Date.UTC(2020, 0, 1));
const NEXT_TICK = new Date(TICK.getTime() + 1);

/** Defines the tests in which `first` writes before `second`. They assert outcomes, and nothing about the statements. */
export function describeFences(getDatabase: () => Database, first: Writer, second: Writer): void {
  let key: string;
  beforeEach(async () => {
    key = randomUUID();
    await getDatabase().takeWrites();
  });

  const expectWrites = async (...names: string[]): Promise<void> =>
    expect(await getDatabase().takeWrites()).toEqual(names.sort());

  /** Gives the key and its ticks their rows. */
  async function makeKnown(): Promise<void> {
    expect(await second.write('earlier', await second.acquire(key), new Date(1))).toBe('committed');
    await expectWrites('earlier');
  }

  /** Checks that the callback of `write` waits for `open`, ends `open`, and returns the outcome of `write`. */
  async function endWhileBlocking(
    open: OpenTransaction,
    ending: Ending,
    write: (onPassed: () => Promise<void>) => Promise<Outcome>,
  ): Promise<Outcome> {
    let hasPassed = false;
    let hasSettled = false;
    const outcome = write(async () => void (hasPassed = true));
    const settled = Promise.allSettled([outcome]).then(() => (hasSettled = true));
    try {
      await pollUntil('the check waits', async () => hasSettled || (await getDatabase().hasLockWait()));
      expect({ hasPassed, hasSettled }).toEqual({ hasPassed: false, hasSettled: false });
    } finally {
      expect(await open.end(ending)).toBe(ending === 'commit' ? 'committed' : 'rolled back');
      await settled;
    }
    return outcome;
  }

  describe.each(['new', 'known'])('on a %s key', (state) => {
    if (state === 'known') beforeEach(makeKnown);

    it('rejects a stale token after a newer write, and accepts a newer token', async () => {
      const [older, newer, newest] = [await second.acquire(key), await first.acquire(key), await second.acquire(key)];
      expect(await first.write('newer', newer)).toBe('committed');
      expect(await second.write('older', older)).toEqual({ staleKey: key });
      expect(await first.write('newer again', newer)).toBe('committed');
      expect(await second.write('newest', newest)).toBe('committed');
      await expectWrites('newer', 'newer again', 'newest');
    });

    it('blocks a newer holder until the open transaction commits', async () => {
      const [older, newer] = [await first.acquire(key), await second.acquire(key)];
      const open = await first.begin('older', older);
      const outcome = await endWhileBlocking(open, 'commit', (passed) =>
        second.write('newer', newer, undefined, passed),
      );
      expect(outcome).toBe('committed');
      await expectWrites('older', 'newer');
    });

    it.each([
      ['rejects', 'commit'],
      ['accepts', 'rollback'],
    ] as const)('blocks an older holder, and %s it after a %s', async (_, ending) => {
      const [older, newer] = [await second.acquire(key), await first.acquire(key)];
      const open = await first.begin('newer', newer);
      const outcome = await endWhileBlocking(open, ending, (passed) => second.write('older', older, undefined, passed));
      expect(outcome).toEqual(ending === 'commit' ? { staleKey: key } : 'committed');
      await expectWrites(ending === 'commit' ? 'newer' : 'older');
    });

    it('commits a tick once, and then only later ticks', async () => {
      expect(await first.write('tick', await first.acquire(key), TICK)).toBe('committed');
      const lease = await second.acquire(key);
      for (const tick of [TICK, new Date(TICK.getTime() - 1)])
        expect(await second.write('repeated', lease, tick)).toEqual({ staleKey: `${key}#ticks` });
      expect(await second.write('next tick', lease, NEXT_TICK)).toBe('committed');
      await expectWrites('tick', 'next tick');
    });

    it.each(['commit', 'rollback'] as const)('commits a tick once if a second run waits for a %s', async (ending) => {
      const [older, newer] = [await first.acquire(key), await second.acquire(key)];
      const open = await first.begin('first run', older, TICK);
      const outcome = await endWhileBlocking(open, ending, (passed) => second.write('second run', newer, TICK, passed));
      expect(outcome).toEqual(ending === 'commit' ? { staleKey: `${key}#ticks` } : 'committed');
      await expectWrites(ending === 'commit' ? 'first run' : 'second run');
    });

    it('commits a tick once if two runs start concurrently', async () => {
      const [older, newer] = [await first.acquire(key), await second.acquire(key)];
      const outcomes = await Promise.all([first.write('older', older, TICK), second.write('newer', newer, TICK)]);
      const hasOlderWon = outcomes[0] === 'committed';
      expect(outcomes).toEqual(
        hasOlderWon ? ['committed', { staleKey: `${key}#ticks` }] : [{ staleKey: key }, 'committed'],
      );
      await expectWrites(hasOlderWon ? 'older' : 'newer');
    });
  });

  it('rejects several keys if one is stale, and leaves the fences of the others unchanged', async () => {
    const [a, b, c] = [`${key}:a`, `${key}:b`, `${key}:c`];
    const [oldest, older] = [await first.acquire(a, c), await second.acquire(c, b, a)];
    expect(await first.write('newer', await first.acquire(b))).toBe('committed');
    expect(await second.write('older', older)).toEqual({ staleKey: b });
    expect(await first.write('oldest', oldest)).toBe('committed');
    await expectWrites('newer', 'oldest');
  });

  it('rejects a stale token for each key of a newer write with several keys', async () => {
    const [a, b] = [`${key}:a`, `${key}:b`];
    const older = [await second.acquire(a), await second.acquire(b)] as const;
    expect(await first.write('newer', await first.acquire(b, a))).toBe('committed');
    expect(await second.write('older', older[0])).toEqual({ staleKey: a });
    expect(await second.write('older', older[1])).toEqual({ staleKey: b });
    await expectWrites('newer');
  });

  it('rejects a stale token for a non-ASCII key, but not for a similar key', async () => {
    // The characters have two, three and four bytes in UTF-8.
    const [same, similar] = [`${key}:größe-日本-🔒`, `${key}:größe-日本-🔑`];
    const [older, other] = [await second.acquire(same), await second.acquire(similar)];
    expect(await first.write('newer', await first.acquire(same))).toBe('committed');
    expect(await second.write('older', older)).toEqual({ staleKey: same });
    expect(await second.write('other', other)).toBe('committed');
    await expectWrites('newer', 'other');
  });
}
