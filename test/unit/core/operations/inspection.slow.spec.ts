import { hostname } from 'node:os';
import { every, LockBackendError, type LockBackend, Locker, LockOptionsError } from '../../../../lib/core/index.js';
import { getSlotKey, SLOT_COUNT_KEY } from '../../../../lib/core/operations/record-keys.js';
import { appliedButFails, delayReply, fails } from '../../../support/core/faulty-backend.js';
import { watch } from '../../../support/core/fixture.js';
import { Fleet, type Process, VISIBLE_MS } from './fleet.js';

describe('list() and inspect()', () => {
  let fleet: Fleet;
  let holder: Process;
  let operator: Process;

  beforeEach(() => {
    fleet = new Fleet();
    holder = fleet.start('holder');
    operator = fleet.start('operator');
  });

  const listKeys = async (options = {}, from = operator) =>
    (await from.locks.list(options)).locks.map(({ key }) => key);
  const gapCodes = ({ gaps }: { gaps: readonly { code: string }[] }) => gaps.map(({ code }) => code);

  test('name the holder and the waiters in other processes', async () => {
    const call = holder.hold('account:a', { method: 'Accounts.debit', label: 'account:<id>' });
    const waiter = fleet.start('waiter');
    await fleet.clock.advance(500);
    waiter.hold('account:a', { method: 'Accounts.credit' });
    await fleet.clock.advance(100);
    waiter.hold('account:a');
    await fleet.clock.advance(2_000);
    const lock = await operator.locks.inspect('account:a');
    expect(lock).toMatchObject({ state: 'held', unknownHolders: 0, waiting: 2, longestWaitMs: 2_100, gaps: [] });
    expect(lock.holders).toMatchObject([
      {
        ...{ host: hostname(), pid: process.pid, instance: 'holder', method: 'Accounts.debit', label: 'account:<id>' },
        ...{ mode: 'exclusive', token: String(call.lease?.token), ageMs: 2_600, heartbeatAgeMs: 600, isSilent: false },
      },
    ]);
    expect(lock.waiters).toMatchObject([
      { instance: 'waiter', method: 'Accounts.credit', count: 1 },
      { instance: 'waiter', method: undefined, count: 1 },
    ]);
    expect((await operator.locks.list()).locks).toEqual([{ ...lock, chains: undefined, gaps: undefined }]);
  });

  test('neither the result nor the heartbeat contains the owner ID', async () => {
    holder.hold('a');
    await fleet.clock.advance(VISIBLE_MS);
    const owner = holder.backend.calls[0]!.owner!;
    const slots = await Promise.all([0, 1, 2, 3].map((slot) => fleet.real.marks.read(getSlotKey(slot))));
    expect(JSON.stringify([slots, await operator.locks.list()])).toContain('holder');
    expect(JSON.stringify([slots, await operator.locks.list()])).not.toContain(owner);
  });

  test('short locks, an idle process and a standby leader write nothing', async () => {
    watch(operator.locks.lead('feed', () => new Promise(() => undefined)));
    await fleet.clock.advance(0);
    watch(holder.locks.lead('feed', () => undefined));
    for (let call = 0; call < 10; call++) {
      const { finish } = holder.hold('a');
      await fleet.clock.advance(900);
      finish();
      await fleet.clock.advance(0);
    }
    await fleet.clock.advance(60_000);
    expect(holder.backend.count('readMark') + holder.backend.count('replaceMark')).toBe(0);
    expect((await holder.locks.inspect('feed')).holders).toMatchObject([{ instance: 'operator', role: 'leader' }]);
  });

  test('the standby of a running job is no waiter and writes nothing, but a caller that runs the job now is one', async () => {
    const standby = fleet.start('standby');
    const [running, waiting] = [holder, standby].map(({ locks }) => locks.job('report', every(180_000)));
    watch(running!.ring(() => new Promise(() => undefined)));
    await fleet.clock.advance(0);
    const tick = watch(waiting!.ring(() => undefined));
    await fleet.clock.advance(0);
    const writes = standby.backend.count('replaceMark');

    await fleet.clock.advance(10_000);
    expect((await operator.locks.list()).locks).toMatchObject([{ holders: [{ role: 'job' }], waiting: 0 }]);
    expect([tick.state, standby.backend.count('replaceMark')]).toEqual(['pending', writes]);

    watch(waiting!.runNow(() => undefined));
    await fleet.clock.advance(VISIBLE_MS);
    expect((await operator.locks.inspect('report')).waiters).toMatchObject([{ instance: 'standby', count: 1 }]);
  });

  test('a process stops writing, and leaves no timer, after its last long lock', async () => {
    const { finish } = holder.hold('a');
    await fleet.clock.advance(VISIBLE_MS);
    finish();
    await fleet.clock.advance(VISIBLE_MS);
    const writes = holder.backend.count('replaceMark');
    await fleet.clock.advance(120_000);
    expect([holder.backend.count('replaceMark'), fleet.clock.pendingTimers]).toEqual([writes, 0]);
  });

  test('distinguish a free key from one that an unknown process holds', async () => {
    fleet.start('quiet', { heartbeat: false }).hold('a');
    await fleet.clock.advance(VISIBLE_MS);
    expect(await operator.locks.inspect('a')).toMatchObject({
      state: 'heldByUnknown',
      unknownHolders: 1,
      expiresInMs: 8_000,
    });
    expect(await operator.locks.inspect('b')).toMatchObject({ state: 'free', holders: [], gaps: [] });
  });

  test('do not name a holder that has released the key since its last heartbeat', async () => {
    const { finish } = holder.hold('a');
    await fleet.clock.advance(VISIBLE_MS);
    finish();
    await fleet.clock.advance(0);
    expect(await listKeys()).toEqual([]);
    fleet.start('next').hold('a');
    await fleet.clock.advance(1);
    expect(await operator.locks.inspect('a')).toMatchObject({ state: 'heldByUnknown', holders: [] });
  });

  test('name a dead holder for as long as its lease blocks the key, but not its waits', async () => {
    operator.hold('b');
    holder.hold('a', { lease: '10m' });
    holder.hold('b', { wait: '1h' });
    await fleet.clock.advance(VISIBLE_MS);
    holder.disconnect();
    await fleet.clock.advance(300_000);
    expect((await operator.locks.inspect('a')).holders).toMatchObject([{ isSilent: true, heartbeatAgeMs: 300_000 }]);
    expect((await operator.locks.inspect('b')).waiting).toBe(0);
    await fleet.clock.advance(300_000);
    expect(await listKeys()).toEqual(['b']);
  });

  test('show readers as one grant per process, and each permit as a grant', async () => {
    for (let call = 0; call < 3; call++) holder.hold('catalog', { mode: 'shared' });
    for (let call = 0; call < 3; call++) holder.hold('api', { permits: 2 });
    await fleet.clock.advance(VISIBLE_MS);
    expect((await operator.locks.inspect('catalog')).holders).toMatchObject([{ mode: 'shared', callers: 3 }]);
    expect(await operator.locks.inspect('api')).toMatchObject({
      holders: [{ permits: 2 }, { permits: 2 }],
      waiting: 1,
    });
  });

  test('filter by namespace and prefix, and list contended keys first', async () => {
    const shop = fleet.start('shop', { namespace: 'shop' });
    holder.hold('order:0');
    for (const key of ['order:1', 'stock:1', 'order:2', 'order:2']) {
      await fleet.clock.advance(10);
      shop.hold(key);
    }
    await fleet.clock.advance(VISIBLE_MS);
    expect(await listKeys({ prefix: 'order:' }, shop)).toEqual(['shop:order:2', 'shop:order:1']);
    expect(await listKeys({ namespace: 'shop', prefix: 'stock' })).toEqual(['shop:stock:1']);
    expect(await listKeys({ namespace: null, prefix: 'order:' }, shop)).toEqual(['order:0']);
    const limited = await operator.locks.list({ limit: 2 });
    expect([limited.locks.map(({ key }) => key), gapCodes(limited)]).toEqual([['shop:order:2', 'order:0'], ['limit']]);
  });

  test('find 100 processes that start together', async () => {
    for (let index = 0; index < 100; index++) fleet.start(`p${String(index)}`).hold(`key:${String(index)}`);
    await fleet.clock.advance(VISIBLE_MS);
    expect(await listKeys()).toHaveLength(100);
  });

  test('a closed process frees its slot', async () => {
    const { finish } = holder.hold('a');
    await fleet.clock.advance(VISIBLE_MS);
    finish();
    await fleet.finish(holder.locks.close());
    await fleet.clock.advance(1);
    const slots = await Promise.all([0, 1, 2, 3].map((slot) => fleet.real.marks.read(getSlotKey(slot))));
    expect(slots.filter(({ text }) => text !== undefined)).toEqual([]);
  });

  test('a process reports again after the backend has lost all marks', async () => {
    holder.hold('a');
    await fleet.clock.advance(VISIBLE_MS);
    for (const key of [SLOT_COUNT_KEY, ...[0, 1, 2, 3].map(getSlotKey)])
      await fleet.real.marks.replace(key, (await fleet.real.marks.read(key)).text, 'gone', 0);
    expect(await listKeys()).toEqual([]);
    await fleet.clock.advance(1_000);
    expect(await listKeys()).toEqual(['a']);
  });

  test('a process becomes visible again after the backend has lost only the number of slots', async () => {
    holder.hold('a');
    await fleet.clock.advance(VISIBLE_MS);
    await fleet.real.marks.replace(SLOT_COUNT_KEY, (await fleet.real.marks.read(SLOT_COUNT_KEY)).text, 'gone', 0);
    await fleet.clock.advance(61_000);
    expect(await listKeys()).toEqual(['a']);
  });

  test("one slow reply does not make a process's later heartbeats look old", async () => {
    holder.backend.next.readMark = [delayReply(1_900)];
    holder.hold('a');
    await fleet.clock.advance(10_000);
    expect((await operator.locks.inspect('a')).holders).toMatchObject([{ heartbeatAgeMs: 0, ageMs: 10_000 }]);
  });

  test('a slow listing does not make live processes look silent', async () => {
    for (let index = 0; index < 40; index++) fleet.start(`p${String(index)}`).hold(`key:${String(index)}`);
    await fleet.clock.advance(VISIBLE_MS);
    operator.backend.always.readMark = delayReply(1_500);
    const listing = watch(operator.locks.list());
    await fleet.clock.advance(120_000);
    const silence = listing.value?.locks.flatMap(({ holders }) => holders.map(({ isSilent }) => isSilent));
    expect(silence).toEqual(Array(40).fill(false));
  });

  test('do not blame an old heartbeat failure when the process has nothing to report', async () => {
    holder.backend.next.readMark = [fails(new Error('reset'))];
    const { finish } = holder.hold('a');
    await fleet.clock.advance(1_500);
    finish();
    await fleet.clock.advance(600_000);
    expect(gapCodes(await holder.locks.list())).toEqual([]);
  });

  test('a claim whose reply was lost does not leave a second slot behind', async () => {
    holder.backend.next.replaceMark = [undefined, appliedButFails(new Error('reset'))];
    holder.hold('a');
    await fleet.clock.advance(4_000);
    const slots = await Promise.all([0, 1, 2, 3].map((slot) => fleet.real.marks.read(getSlotKey(slot))));
    expect(slots.filter(({ text }) => text !== undefined)).toHaveLength(1);
  });

  test('a claim beyond the known slots becomes visible although its reply was lost', async () => {
    for (const slot of [0, 1, 2, 3]) await fleet.real.marks.replace(getSlotKey(slot), undefined, '{"v":2}');
    holder.backend.next.replaceMark = [...Array<undefined>(5), appliedButFails(new Error('reset'))];
    holder.hold('a');
    await fleet.clock.advance(4_000);
    expect(await listKeys()).toEqual(['a']);
  });

  describe('when the upper slots are empty,', () => {
    const readCount = async () => (await fleet.real.marks.read(SLOT_COUNT_KEY)).text;

    beforeEach(async () => {
      await fleet.real.marks.replace(SLOT_COUNT_KEY, undefined, '64');
      for (const slot of [0, 1, 2, 3]) await fleet.real.marks.replace(getSlotKey(slot), undefined, '{"v":2}');
    });

    test('lower the number of slots, but keep a slot that was claimed during the listing', async () => {
      // All 64 slots are read immediately, but the reply for the last one arrives after the claim.
      operator.backend.next.readMark = [...Array<undefined>(64), delayReply(1_900)];
      const listing = operator.locks.list();
      holder.hold('a');
      expect((await fleet.finish(listing)).locks).toEqual([]);
      await fleet.clock.advance(0);
      expect([await readCount(), await listKeys()]).toEqual(['8', ['a']]);
    });

    test('work for a user who may not write', async () => {
      operator.backend.always.replaceMark = fails(new Error('denied'));
      expect(gapCodes(await operator.locks.list())).toEqual(['unreadable']);
      await fleet.clock.advance(0);
      expect([operator.backend.count('replaceMark'), await readCount()]).toEqual([1, '64']);
    });
  });

  test('a missing marks table does not affect locking, is logged once, and is explained', async () => {
    const missing = fails(
      new LockBackendError('The marks table does not exist.', { outcome: 'not-applied', unprepared: true }),
    );
    holder.backend.always.readMark = holder.backend.always.replaceMark = missing;
    const call = holder.hold('a', { warnAfter: false });
    await fleet.clock.advance(170_000);
    expect(holder.backend.count('readMark')).toBe(3);
    expect(holder.logs).toEqual([
      expect.stringMatching(/cannot send heartbeats.*Locking is not affected. The marks table/),
    ]);
    expect(await holder.locks.list()).toMatchObject({
      locks: [{ key: 'a', state: 'held' }],
      gaps: [{ code: 'noHeartbeats', message: expect.stringContaining('The marks table does not exist.') }],
    });
    call.finish();
    await fleet.clock.advance(0);
    expect(call.result.state).toBe('done');
  });

  test('say when this process cannot write its heartbeats', async () => {
    holder.backend.always.replaceMark = fails(new Error('NOPERM'));
    holder.hold('a');
    await fleet.clock.advance(30_000);
    expect(gapCodes(await holder.locks.list())).toEqual(['notReporting']);
    expect(holder.logs).toEqual([expect.stringContaining('cannot send heartbeats')]);
  });

  test('do not claim that a key is free while the backend fails', async () => {
    operator.backend.always.inspect = operator.backend.always.readMark = fails(new Error('down'));
    const lock = await operator.locks.inspect('a');
    expect([lock.state, gapCodes(lock)]).toEqual(['unknown', ['noHeartbeats', 'unverified']]);
  });

  test('show the local process on a backend without marks and inspection', async () => {
    const plain: LockBackend = {
      ...{ name: 'plain', waits: false, maxTurns: 1 },
      acquire: (request) => fleet.real.acquire(request),
      abandon: (key, owner) => fleet.real.abandon(key, owner),
      ping: () => fleet.real.ping(),
    };
    const locks = new Locker(plain, { clock: fleet.clock });
    await locks.acquire('a');
    const list = await locks.list();
    expect([list.locks.map(({ state }) => state), gapCodes(list)]).toEqual([['held'], ['noHeartbeats', 'unverified']]);
  });

  test('count a heartbeat of an unknown format, and never overwrite it', async () => {
    for (const slot of [0, 1, 2, 3]) await fleet.real.marks.replace(getSlotKey(slot), undefined, '{"v":2}');
    holder.hold('a');
    await fleet.clock.advance(VISIBLE_MS);
    expect(await operator.locks.list()).toMatchObject({
      locks: [{ key: 'a' }],
      gaps: [{ code: 'unreadable', message: expect.stringMatching(/^4 /) }],
    });
  });

  test.each([
    { prefix: 1 },
    { prefix: 'x'.repeat(513) },
    { limit: 0 },
    { limit: 1e6 },
    { namespace: 'a:b' },
    { prefx: 'a' },
  ])('list() rejects invalid options %#', async (options) => {
    await expect(operator.locks.list(options as never)).rejects.toBeInstanceOf(LockOptionsError);
  });
});
