import { type Lease, LockOptionsError, LockUsageError } from '../../../lib/core/index.js';
import { delayReply, fails } from '../../support/core/faulty-backend.js';
import { failure, gate, Fixture, watch } from '../../support/core/fixture.js';

const MINUTE = 60_000;

describe('locks.once', () => {
  let fixture: Fixture;
  beforeEach(() => {
    fixture = new Fixture();
  });

  test('runs the callback in one caller, while concurrent callers wait for it to finish', async () => {
    const ended = gate();
    const seed = async (): Promise<string> => {
      await ended.opened;
      return 'seeded';
    };
    const all = [fixture.locker, fixture.locker, fixture.createLocker()].map((locker) =>
      watch(locker.once('seed', seed)),
    );
    await fixture.clock.advance(30_000);
    expect(all.map(({ state }) => state)).toEqual(['pending', 'pending', 'pending']);
    ended.open();
    await fixture.clock.advance(5_000);
    expect(all.map(({ value }) => value).filter(Boolean)).toEqual(['seeded']);
    expect(all.map(({ state }) => state)).toEqual(['done', 'done', 'done']);
    expect(await fixture.createLocker().once('seed', () => 'again')).toBeUndefined();
  });

  test('rejects the key of a scheduled job, whose job record describes different work', async () => {
    const settled = '2026-01-01T00:00:00.000Z';
    const run = { tick: settled, since: settled, ended: settled, outcome: 'done' };
    for (const record of [
      { settled, next: settled },
      { settled, last: run },
      { run: { ...run, id: 'a', attempt: 1 } },
    ]) {
      const { marks } = fixture.real;
      const found = await marks.read('sync');
      await marks.replace('sync', found.text, JSON.stringify(record));
      const error = await failure(fixture.locker.once('sync', () => 'never'));
      expect(error).toBeInstanceOf(LockUsageError);
    }
  });

  test('a failed run rejects its own caller, and the next caller runs the callback', async () => {
    const fault = new Error('callback failed');
    const first = fixture.locker.once('seed', () => Promise.reject(fault));
    const second = fixture.createLocker().once('seed', () => 'seeded');
    expect(await failure(first)).toBe(fault);
    await fixture.clock.advance(5_000);
    expect(await second).toBe('seeded');
  });

  test('acquires the lock again if it was lost before the callback could start', async () => {
    const { always, next } = fixture.backend;
    always.renew = fails(new Error('connection lost'));
    next.replaceMark = [delayReply(1_500)];
    const states: string[] = [];
    const run = watch(fixture.locker.once('seed', { lease: 500 }, ({ state }) => states.push(state)));
    await fixture.clock.advance(5_000);
    expect([run.state, states]).toEqual(['done', ['held']]);
  });

  test('runs again after `keep` has expired', async () => {
    const seed = (): Promise<string | undefined> => fixture.locker.once('seed', { keep: '1h' }, () => 'seeded');
    expect(await seed()).toBe('seeded');
    await fixture.clock.advance(59 * MINUTE);
    expect(await seed()).toBeUndefined();
    await fixture.clock.advance(2 * MINUTE);
    expect(await seed()).toBe('seeded');
  });

  test('rejects a recursive call, invalid options and a missing callback', async () => {
    const { locker } = fixture;
    const nested = locker.once('seed', () => locker.once('seed', (_lease: Lease) => 1));
    expect(await failure(nested)).toBeInstanceOf(LockUsageError);
    expect(await failure(locker.once('seed', { wait: 1 } as never, () => 1))).toBeInstanceOf(LockOptionsError);
    expect(await failure(locker.once('seed', undefined as never))).toBeInstanceOf(LockUsageError);
  });
});
