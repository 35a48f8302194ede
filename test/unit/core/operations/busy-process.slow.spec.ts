// A process with more locks than its heartbeat slot can list.
import { jest } from '@jest/globals';
import { type CallOptions, every, type Lease, type RevokeResult } from '../../../../lib/core/index.js';
import { delayReply, delayRequest, type Fault, fails } from '../../../support/core/faulty-backend.js';
import { gate, watch } from '../../../support/core/fixture.js';
import { Fleet, type Process, VISIBLE_MS } from './fleet.js';

const LONG = { lease: '1h', wait: '1h', warnAfter: false } as const;

let fleet: Fleet;
let holder: Process;
let other: Process;
let operator: Process;
/** The time to live of each mark that was written. */
let written: Map<string, number | undefined>;

function startFleet(maxLength: number): void {
  fleet = new Fleet();
  written = new Map();
  const { marks } = fleet.real;
  const replace = marks.replace.bind(marks);
  Object.assign(marks, { maxLength });
  marks.replace = (key, expected, text, keepMs) => {
    if (text.length > maxLength || !/^[ -~]+$/.test(text)) throw new Error(`The text of ${key} is invalid.`);
    written.set(key, keepMs);
    return replace(key, expected, text, keepMs);
  };
  [holder, other, operator] = [fleet.start('holder'), fleet.start('other'), fleet.start('operator')];
}

const createKeys = (prefix: string, count: number) => Array.from({ length: count }, (_, index) => `${prefix}:${index}`);
const acquireAll = ({ locks }: Process, keys: string[], options: CallOptions = LONG) =>
  Promise.all(keys.map((key) => locks.acquire(key, options)));
const countRequests = ({ backend }: Process) => backend.count('readMark') + backend.count('replaceMark');
const getPageKeys = () => [...written.keys()].filter((key) => key.includes('#page.'));
const onPages =
  (fault: Fault): Fault =>
  (apply, clock, call) =>
    call.key.includes('#page.') ? fault(apply, clock, call) : apply();

async function expire(keys: string[]): Promise<void> {
  for (const key of keys) await fleet.real.marks.replace(key, (await fleet.real.marks.read(key)).text, 'gone', 0);
}

async function revokeAll(leases: Lease[], keys: string[], reason: string, from: Process[]): Promise<Set<string>> {
  const results = leases.map(({ token }, index) =>
    from[index % from.length]!.locks.revoke(keys[index]!, { token, reason }),
  );
  return new Set((await fleet.finish(Promise.all(results))).map(({ outcome }) => outcome));
}

describe.each([16_000, 1_000])('a busy process, with marks of %i characters,', (maxLength) => {
  beforeEach(() => startFleet(maxLength));

  test('has the newest of 10,000 keys inspected and revoked after 2 s, and all of them counted', async () => {
    await acquireAll(holder, createKeys('key', 9_999));
    await fleet.clock.advance(1);
    const call = holder.hold('größe:最新', LONG);
    await fleet.clock.advance(VISIBLE_MS);

    expect(await operator.locks.list({ limit: 5 })).toMatchObject({
      totals: { keys: 10_000, held: 10_000, waiting: 0, omitted: 9_995, unreported: 0 },
      gaps: [{ code: 'limit' }],
    });
    expect((await operator.locks.list({ prefix: 'key:99', limit: 5 })).totals.keys).toBe(110);
    const { holders } = await operator.locks.inspect('größe:最新');
    expect(holders).toMatchObject([{ instance: 'holder', ageMs: VISIBLE_MS }]);

    const result = await fleet.finish(operator.locks.revoke('größe:最新', { id: holders[0]!.id, reason: 'stuck' }));
    expect([result.outcome, call.lease?.state]).toEqual(['revoked', 'lost']);
  });

  test('has its leaders, jobs, awaited keys and deadlocks listed, even beyond the limit', async () => {
    await Promise.all([acquireAll(holder, createKeys('a', 200)), acquireAll(other, createKeys('b', 200))]);
    await fleet.clock.advance(1);
    const { opened, open } = gate();
    const lockBoth = ({ locks }: Process, first: string, second: string) =>
      watch(locks.using(first, LONG, () => opened.then(() => locks.using(second, LONG, () => undefined))));
    lockBoth(holder, 'x', 'y');
    lockBoth(other, 'y', 'x');
    watch(holder.locks.lead('leader', () => gate().opened));
    const job = other.locks.job('job', every(60_000));
    watch(job.ring(() => gate().opened));
    const awaited = createKeys('a', 200).slice(50);
    for (const key of awaited) other.hold(key, LONG);
    await fleet.clock.advance(0);
    open();
    await fleet.clock.advance(VISIBLE_MS);

    const { locks, chains, totals } = await operator.locks.list({ limit: 1 });
    expect(locks.map(({ key }) => key).sort()).toEqual([...awaited, 'job', 'leader', 'x', 'y'].sort());
    expect(locks.filter(({ state }) => state !== 'held')).toEqual([]);
    expect(chains).toMatchObject([{ isCycle: true, links: { length: 2 } }]);
    expect(totals).toEqual({ keys: 404, held: 404, waiting: 152, omitted: 250, unreported: 0 });
  });

  test('names a holder whose entry is longer than a mark of 1,000 characters', async () => {
    await acquireAll(holder, createKeys('key', 100));
    const [outer, inner] = ['ü'.repeat(256), '"'.repeat(512)];
    await other.locks.acquire(inner, LONG);
    watch(holder.locks.using(outer, LONG, () => holder.locks.using(inner, LONG, () => undefined)));
    await fleet.clock.advance(VISIBLE_MS);

    const { holders, gaps } = await operator.locks.inspect(outer);
    expect([holders, gaps]).toMatchObject([[{ waitsFor: [inner] }], []]);
    expect(await operator.locks.inspect(inner)).toMatchObject({ state: 'held', waiting: 1 });
    const result = await fleet.finish(operator.locks.revoke(outer, { id: holders[0]!.id, reason: 'stuck' }));
    expect(result.outcome).toBe('revoked');
  });

  test('keeps unchanged locks visible for at most two requests a second', async () => {
    const keys = createKeys('key', 300);
    for (let index = 0; index < keys.length; index += 2)
      await holder.locks.acquire(keys.slice(index, index + 2), { ...LONG, lease: '5s' });
    await fleet.clock.advance(VISIBLE_MS);

    for (let minute = 0; minute < 10; minute++) {
      const before = countRequests(holder);
      await fleet.clock.advance(60_000);
      expect(countRequests(holder) - before).toBeLessThanOrEqual(2 * 60 + 2);
      expect((await operator.locks.list({ limit: 1 })).totals).toMatchObject({ keys: 300, unreported: 0 });
    }
  });

  test('writes one page for a lock that ends, and for one that begins', async () => {
    const [first] = await acquireAll(holder, createKeys('key', 500));
    await fleet.clock.advance(VISIBLE_MS);
    written.clear();
    await first!.release();
    await fleet.clock.advance(1_000);
    expect([getPageKeys().length, (await operator.locks.list()).totals.keys]).toEqual([1, 499]);

    written.clear();
    holder.hold('key:x', LONG);
    await fleet.clock.advance(VISIBLE_MS);
    expect([getPageKeys().length, (await operator.locks.list()).totals.keys]).toEqual([1, 500]);
  });

  test('is named after its death for as long as its longest lease lasts, and then leaves nothing', async () => {
    await acquireAll(holder, createKeys('key', 200), { lease: '5s' });
    await fleet.clock.advance(1);
    holder.hold('long', { lease: '10m' });
    await fleet.clock.advance(VISIBLE_MS);
    holder.disconnect();
    const { holders } = await operator.locks.inspect('long');
    const result = await fleet.finish(operator.locks.revoke('long', { id: holders[0]!.id, reason: 'stuck' }));
    expect(result.outcome).toBe('requested');

    await fleet.clock.advance(590_000);
    expect((await operator.locks.list()).locks).toMatchObject([
      { key: 'long', holders: [{ isSilent: true, revocation: { reason: 'stuck', isConfirmed: false } }] },
    ]);
    await fleet.clock.advance(300_000);
    const remaining = await Promise.all(getPageKeys().map(async (key) => (await fleet.real.marks.read(key)).text));
    expect(new Set(remaining)).toEqual(new Set([undefined]));
  });

  test.each([
    [20, 20, 1],
    [20, 500, 20],
    [200, 500, 1],
    [200, 500, 20],
  ])(
    'has %i of %i locks revoked concurrently by %i processes, with the whole reason',
    async (count, held, processes) => {
      const keys = createKeys('key', held);
      const leases = await acquireAll(holder, keys);
      await fleet.clock.advance(VISIBLE_MS);
      const operators = createKeys('operator', processes).map((name) => fleet.start(name));
      const reason = 'The import hangs.';

      expect(await revokeAll(leases.slice(-count), keys.slice(-count), reason, operators)).toEqual(
        new Set(['revoked']),
      );
      expect(leases.map(({ state }) => state)).toEqual(
        keys.map((_, index) => (index < held - count ? 'held' : 'lost')),
      );
      const { locks } = await operator.locks.list();
      expect(locks.flatMap(({ holders }) => holders[0]?.revocation ?? [])).toEqual(
        Array(count).fill({ reason, isConfirmed: true }),
      );
    },
  );
});

describe('a busy process', () => {
  const keys = createKeys('key', 3_000);
  const getTotals = async () => (await operator.locks.list({ limit: 1 })).totals;
  let leases: Lease[];

  beforeEach(async () => {
    startFleet(16_000);
    leases = await acquireAll(holder, keys);
  });

  test('writes its pages again after the backend has lost all marks', async () => {
    await fleet.clock.advance(VISIBLE_MS);
    await expire([...written.keys()]);
    await fleet.clock.advance(1_000);
    expect(await getTotals()).toMatchObject({ keys: 3_000, unreported: 0 });
  });

  test('leaves its pages to later processes, because ZooKeeper never deletes a mark', async () => {
    await fleet.clock.advance(VISIBLE_MS);

    for (let restart = 0; restart < 5; restart++) {
      await fleet.finish(holder.locks.close({ drain: 0 }));
      await fleet.clock.advance(10);
      holder = fleet.start(`restart ${restart}`);
      await acquireAll(holder, createKeys(`key${restart}`, 1_000));
      await fleet.clock.advance(VISIBLE_MS);
      expect(await getTotals()).toMatchObject({ keys: 1_000, unreported: 0 });
    }

    const slotCount = [...written.keys()].filter((key) => key.includes('#heartbeat.')).length;
    expect(getPageKeys().filter((key) => key.endsWith('.0'))).toHaveLength(slotCount);
  });

  test('neither overwrites nor is given the pages of a process that has taken its slot', async () => {
    const random = jest.spyOn(Math, 'random').mockReturnValue(0);
    await fleet.clock.advance(VISIBLE_MS);
    holder.disconnect();
    await expire([...written.keys()].filter((key) => key.includes('#heartbeat.')));
    other.backend.always.replaceMark = onPages(fails(new Error('full')));
    await acquireAll(other, createKeys('other', 1_000));
    await fleet.clock.advance(VISIBLE_MS);
    expect((await operator.locks.list({ prefix: 'key' })).locks).toEqual([]);

    other.backend.always.replaceMark = undefined as never;
    await fleet.clock.advance(1_000);
    holder.reconnect();
    await Promise.all(leases.filter((_, index) => index % 10 === 0).map((lease) => lease.release()));
    await fleet.clock.advance(10_000);
    random.mockRestore();
    expect(await getTotals()).toMatchObject({ keys: 3_700, unreported: 0 });
  });

  test('leaves connections to its locks while it writes or reads pages', async () => {
    let inFlight = 0;
    let most = 0;
    const count: Fault = async (apply, clock, call) => {
      most = Math.max(most, ++inFlight);
      return await delayReply(5)(apply, clock, call).finally(() => inFlight--);
    };

    Object.assign(fleet.real.marks, { burstLimit: 3 });
    holder.backend.always.replaceMark = onPages(count);
    operator.backend.always.readMark = onPages(count);
    await fleet.clock.advance(VISIBLE_MS + 500);
    expect([await fleet.finish(getTotals()), most]).toMatchObject([{ keys: 3_000 }, 3]);
  });

  test('is indexed before the next process is read, so that a large fleet does not block the reader', async () => {
    for (const name of createKeys('peer', 3)) await acquireAll(fleet.start(name), createKeys(name, 200));
    await fleet.clock.advance(VISIBLE_MS);
    const set = jest.spyOn(Map.prototype, 'set');
    const processesPerStep: number[] = [];

    const endStep = (): void => {
      const owners = set.mock.calls.map(([key]) => /^(key|peer:\d):\d+$/.exec(String(key))?.[1]);
      processesPerStep.push(new Set(owners.filter((owner) => owner !== undefined)).size);
      set.mockClear();
    };

    operator.backend.always.readMark = (apply) => {
      endStep();
      return apply();
    };

    await operator.locks.inspect('unused');
    endStep();
    set.mockRestore();
    expect(Math.max(...processesPerStep)).toBe(1);
  });

  test('has the locks of a lost page counted as unreported, until it renews the page', async () => {
    await fleet.clock.advance(VISIBLE_MS);
    await expire(getPageKeys().slice(5, 6));
    const { totals, gaps } = await operator.locks.list({ limit: 10_000 });
    expect([totals.keys + totals.unreported, gaps]).toMatchObject([3_000, [{ code: 'omitted' }]]);
    await fleet.clock.advance(60_000);
    expect(await getTotals()).toMatchObject({ keys: 3_000, unreported: 0 });
  });

  test('still sends heartbeats and obeys commands while its pages fail, and logs that', async () => {
    holder.backend.always.replaceMark = onPages(fails(new Error('full')));
    await fleet.clock.advance(VISIBLE_MS);
    const totals = await getTotals();
    expect([totals.keys + totals.unreported, totals.unreported > 0]).toEqual([3_000, true]);
    expect(holder.logs).toEqual([expect.stringContaining('Some locks of this process cannot be listed')]);
    expect(await revokeAll(leases.slice(0, 1), keys, 'stuck', [operator])).toEqual(new Set(['revoked']));

    holder.backend.always.replaceMark = undefined as never;
    await fleet.clock.advance(1_000);
    expect(await getTotals()).toMatchObject({ keys: 3_000, unreported: 0 });
  });

  test('does not look silent while a slow backend takes its pages', async () => {
    holder.backend.always.replaceMark = onPages(delayReply(1_500));
    await fleet.clock.advance(3_000);

    for (let second = 0; second < 15; second++) {
      expect((await operator.locks.inspect('key:0')).holders).toMatchObject([{ isSilent: false }]);
      await fleet.clock.advance(1_000);
    }

    expect(await getTotals()).toMatchObject({ keys: 3_000, unreported: 0 });
  });

  test('is listed correctly when it no longer needs pages, and when it needs them again', async () => {
    await fleet.clock.advance(VISIBLE_MS);
    await Promise.all(leases.slice(10).map((lease) => lease.release()));
    await fleet.clock.advance(1_000);
    expect(await getTotals()).toMatchObject({ keys: 10, unreported: 0 });
    await acquireAll(holder, createKeys('next', 200));
    await fleet.clock.advance(VISIBLE_MS);
    expect(await getTotals()).toMatchObject({ keys: 210, unreported: 0 });
  });

  test('has its pages read by only one of the processes that log a timeout together', async () => {
    await fleet.clock.advance(VISIBLE_MS);
    for (const { locks } of [other, operator]) watch(locks.acquire('key:2999', { wait: 100 }));
    await fleet.clock.advance(200);
    expect([...other.logs, ...operator.logs].sort()).toEqual([
      expect.stringContaining('instance holder'),
      expect.stringContaining('No heartbeat names its holder. The heartbeat of'),
    ]);
  });

  test('has its pages read a few times for 200 concurrent revocations', async () => {
    await fleet.clock.advance(VISIBLE_MS);
    await revokeAll(leases.slice(-200), keys.slice(-200), 'stuck', [operator]);
    expect(countRequests(operator)).toBeLessThan(10 * getPageKeys().length);
  });

  test('gets its heartbeats through while many processes keep sending commands', async () => {
    await fleet.clock.advance(VISIBLE_MS);
    holder.backend.always.replaceMark = delayRequest(150);
    const results: Promise<RevokeResult>[] = [];

    for (const [index, { token }] of leases.slice(0, 40).entries()) {
      results.push([other, operator][index % 2]!.locks.revoke(keys[index]!, { token, reason: 'stuck' }));
      await fleet.clock.advance(100);
    }

    const outcomes = (await fleet.finish(Promise.all(results))).map(({ outcome }) => outcome);
    expect(new Set(outcomes)).toEqual(new Set(['revoked']));
  });

  test("does not rewrite its pages when a slow reply changes its estimate of the backend's clock", async () => {
    holder.backend.next.readMark = [delayReply(1_500), delayReply(1_500)];
    await fleet.clock.advance(6_000);
    written.clear();
    await fleet.clock.advance(10_000);
    expect(getPageKeys()).toEqual([]);
  });

  test('gets a command again that the backend has lost', async () => {
    await fleet.clock.advance(VISIBLE_MS);
    operator.backend.next.replaceMark = [() => Promise.resolve(true as never)];
    expect(await revokeAll(leases.slice(-1), keys.slice(-1), 'stuck', [operator])).toEqual(new Set(['revoked']));
    expect(leases.at(-1)?.state).toBe('lost');
  });
});
