import { jest } from '@jest/globals';
import type { CallOptions } from '../../../../lib/core/index.js';
import { delayRequest, type Fault, pause } from '../../../support/core/faulty-backend.js';
import { gate, watch } from '../../../support/core/fixture.js';
import { Fleet, type Process, VISIBLE_MS } from './fleet.js';

let fleet: Fleet;
let holder: Process;
let other: Process;
let operator: Process;

beforeEach(() => {
  fleet = new Fleet();
  // Imitates the SQL backends, which store no tokens for shared holders.
  const inspect = fleet.real.inspect.bind(fleet.real);
  fleet.real.inspect = async (key) =>
    (await inspect(key)).map((hold) => (hold.mode === 'shared' ? { ...hold, token: undefined } : hold));
  [holder, other, operator] = [fleet.start('holder'), fleet.start('other'), fleet.start('operator')];
});

async function findHolder(key: string) {
  await fleet.clock.advance(VISIBLE_MS);
  return (await operator.locks.inspect(key)).holders.find(({ instance }) => instance === 'holder')!;
}

/** The grant ends before the next heartbeat can confirm its revocation. */
async function holdUntilAborted(key: string, options: CallOptions) {
  const lease = await holder.locks.acquire(key, options);
  lease.signal.addEventListener('abort', () => void lease.release());
  return lease;
}

const revoke = (key: string, id: string) => fleet.finish(operator.locks.revoke(key, { id, reason: 'stuck' }));

describe.each<CallOptions>([{ mode: 'shared' }, { permits: 2 }])('with a second holder of %j, revoke()', (options) => {
  beforeEach(() => void other.hold('a', options));

  test('answers `revoked` if the holder stops at once', async () => {
    await holdUntilAborted('a', options);
    const { id } = await findHolder('a');
    expect(await revoke('a', id)).toMatchObject({ outcome: 'revoked', freeInMs: 0 });
  });

  test('answers `revoked` if the holder exits at once', async () => {
    const { signal } = await holdUntilAborted('a', options);
    signal.addEventListener('abort', () => void holder.locks.close({ drain: 0 }));
    const { id } = await findHolder('a');
    expect(await revoke('a', id)).toMatchObject({ outcome: 'revoked', freeInMs: 0 });
  });

  test('answers `notHeld` if the holder has just finished', async () => {
    const call = holder.hold('a', options);
    const { id } = await findHolder('a');
    call.finish();
    expect(await revoke('a', id)).toMatchObject({ outcome: 'notHeld', freeInMs: 0 });
  });

  test('answers `notHeld` if the holder reports its end before the command is stored', async () => {
    const call = holder.hold('a', options);
    const { id } = await findHolder('a');
    call.finish();
    operator.backend.next.replaceMark = [delayRequest(1_500)];
    expect(await revoke('a', id)).toMatchObject({ outcome: 'notHeld' });
  });

  test('does not call the key free while the release is on its way', async () => {
    await holdUntilAborted('a', options);
    const { id } = await findHolder('a');
    holder.backend.next.release = [delayRequest(4_000)];
    const { outcome, freeInMs } = await revoke('a', id);
    expect(outcome).toBe('revoked');
    expect(freeInMs).toBeGreaterThan(4_000);
  });

  test('answers `requested` for a dead holder, and `notHeld` once its lease has run out', async () => {
    holder.hold('a', options);
    const { id } = await findHolder('a');
    holder.disconnect();
    const { outcome, freeInMs = NaN } = await revoke('a', id);
    expect(outcome).toBe('requested');
    expect(fleet.clock.mono() + freeInMs).toBeGreaterThanOrEqual(10_000);
    await fleet.clock.advance(7_000);
    expect(await fleet.real.inspect('a')).toHaveLength(1);
    expect(await revoke('a', id)).toMatchObject({ outcome: 'notHeld' });
  });

  test('does not answer `notHeld` for a holder that renews but cannot send heartbeats', async () => {
    holder.hold('a', options);
    const { id } = await findHolder('a');
    holder.backend.always.replaceMark = delayRequest(60_000);
    await fleet.clock.advance(12_000);
    expect(await revoke('a', id)).toMatchObject({ outcome: 'requested' });
  });
});

describe('revoke()', () => {
  test.each<CallOptions>([{ minHold: '8s' }, { handOver: { time: '1h' } }])(
    'answers `notHeld` for a call that has just ended with %j',
    async (options) => {
      const call = holder.hold('a', options);
      holder.hold('a', options);
      const { id } = await findHolder('a');
      call.finish();
      await fleet.clock.advance(0);
      expect(await revoke('a', id)).toMatchObject({ outcome: 'notHeld' });
    },
  );

  test('answers `notHeld` if the holder finishes and exits without reading the command', async () => {
    const call = holder.hold('a');
    const { id } = await findHolder('a');
    const revoking = operator.locks.revoke('a', { id, reason: 'stuck' });
    await fleet.clock.advance(10);
    call.finish();
    await fleet.finish(holder.locks.close());
    expect([(await fleet.finish(revoking)).outcome, call.result.state]).toEqual(['notHeld', 'done']);
  });

  test('answers `notHeld` whenever a holder that has finished normally closes its Locker', async () => {
    const outcomes = new Set<string>();

    // The range includes the moment between the heartbeat that declines the command and the next poll.
    for (let closeAfterMs = 0; closeAfterMs <= 1_200; closeAfterMs += 20) {
      fleet = new Fleet();
      [holder, operator] = [fleet.start('holder'), fleet.start('operator')];
      const call = holder.hold('a');
      const { id } = await findHolder('a');
      await fleet.clock.advance(30);
      const revoking = operator.locks.revoke('a', { id, reason: 'stuck' });
      await fleet.clock.advance(10);
      call.finish();
      await fleet.clock.advance(closeAfterMs);
      const closing = holder.locks.close();
      outcomes.add(`${(await fleet.finish(revoking)).outcome}, ${call.result.state}`);
      await fleet.finish(closing);
    }

    expect([...outcomes]).toEqual(['notHeld, done']);
  });

  test('answers `revoked` if the holder stops at once, and then reads the command a second time', async () => {
    await holdUntilAborted('a', {});
    const { id } = await findHolder('a');
    const conflict = () => Promise.resolve(false as never);
    holder.backend.next.replaceMark = [conflict, conflict];
    expect(await revoke('a', id)).toMatchObject({ outcome: 'revoked' });
  });

  test('answers `notHeld` if the holder finishes, stalls beyond the last poll, and then frees its slot', async () => {
    const call = holder.hold('a');
    const { id } = await findHolder('a');
    const { marks } = fleet.real;
    const replace = jest.spyOn(marks, 'replace');
    const revoking = operator.locks.revoke('a', { id, reason: 'stuck' });
    await fleet.clock.advance(10);
    const [slotKey = '', , text] = replace.mock.calls.find((args) => args[2].includes('stuck')) ?? [];
    call.finish();
    await fleet.clock.advance(0);
    holder.disconnect();
    await fleet.clock.advance(3_200);
    // Imitates the shutdown of the holder.
    expect(await marks.replace(slotKey, text, 'gone', 0)).toBe(true);
    expect([(await fleet.finish(revoking)).outcome, call.result.state]).toEqual(['notHeld', 'done']);
  });

  test.each([0, 400])(
    'answers `revoked` if the holder stops just after the last poll, and confirms %i ms later',
    async (delayMs) => {
      const lease = await holdUntilAborted('a', {});
      const { id } = await findHolder('a');
      const lastCheck = gate();

      const waitForLastCheck: Fault = async (apply) => {
        await lastCheck.opened;
        holder.backend.always.replaceMark = delayRequest(delayMs);
        return await apply();
      };
      holder.backend.always.readMark = waitForLastCheck;
      holder.backend.always.replaceMark = waitForLastCheck;

      const inspect = fleet.real.inspect.bind(fleet.real);
      const pollsEndAt = fleet.clock.mono() + 2_500;
      fleet.real.inspect = async (key) => {
        if (fleet.clock.mono() < pollsEndAt) return await inspect(key);
        lastCheck.open();
        while (lease.state === 'held') await pause(fleet.clock, 10);
        return await inspect(key);
      };

      expect(await revoke('a', id)).toMatchObject({ outcome: 'revoked', freeInMs: 0 });
    },
  );

  test.each([1_000, 16_000])(
    'answers `notHeld` for many permits that have just ended, with marks of %i characters',
    async (maxLength) => {
      Object.assign(fleet.real.marks, { maxLength });
      const calls = Array.from({ length: 100 }, () => holder.hold('a', { permits: 200, minHold: '1m' }));
      await findHolder('a');
      const ids = (await operator.locks.inspect('a')).holders.map(({ id }) => id).slice(0, 20);
      for (const call of calls.slice(0, 50)) call.finish();
      const revoking = Promise.all(ids.map((id) => operator.locks.revoke('a', { id, reason: 'stuck' })));
      const outcomes = (await fleet.finish(revoking)).map(({ outcome }) => outcome);
      expect(outcomes).toEqual(Array(20).fill('notHeld'));
    },
  );

  test('sends the command again if the backend has lost it, as in a failover', async () => {
    const call = holder.hold('a');
    const { id } = await findHolder('a');
    operator.backend.next.replaceMark = [() => Promise.resolve(true as never)];
    expect([(await revoke('a', id)).outcome, call.lease?.state]).toEqual(['revoked', 'lost']);
  });

  test('does not answer `revoked` if the backend loses the heartbeat with the command', async () => {
    const call = holder.hold('a');
    const { id } = await findHolder('a');
    const { marks } = fleet.real;
    const replace = marks.replace.bind(marks);
    marks.replace = (key, expected, text, keepMs) => replace(key, expected, text, text.includes('stuck') ? 1 : keepMs);
    expect([(await revoke('a', id)).outcome, call.lease?.state]).toEqual(['unknownHolder', 'held']);
  });

  test('does not answer `notHeld` for a read grant that only new readers use', async () => {
    const first = holder.hold('a', { mode: 'shared' });
    const { id } = await findHolder('a');
    await fleet.clock.advance(500);
    const second = holder.hold('a', { mode: 'shared' });
    await fleet.clock.advance(0);
    first.finish();
    operator.backend.next.replaceMark = [delayRequest(600)];
    expect(await revoke('a', id)).toMatchObject({ outcome: 'unknownHolder' });
    expect(second.lease?.state).toBe('held');
  });
});

describe.each([
  ['another process', 0, () => operator],
  ['another process, through pages', 200, () => operator],
  ["the readers' own process", 0, () => holder],
])('from %s, the ID of a read lock', (_, otherLocks, getOperator) => {
  const read = () => holder.hold('a', { mode: 'shared' });
  const revokeReaders = (id: string) => fleet.finish(getOperator().locks.revoke('a', { id, reason: 'stuck' }));

  beforeEach(async () => {
    for (let index = 0; index < otherLocks; index++) holder.hold(`other:${index}`);
    await fleet.clock.advance(VISIBLE_MS);
  });

  test('changes nothing while a newer reader runs, and is valid again when that reader has finished', async () => {
    const first = read();
    const { id } = await findHolder('a');
    const second = read();
    await fleet.clock.advance(0);
    expect(await revokeReaders(id)).toMatchObject({ outcome: 'unknownHolder', hasNewerReaders: true });
    expect([first.lease?.state, second.lease?.state]).toEqual(['held', 'held']);
    second.finish();
    await fleet.clock.advance(0);
    expect([(await revokeReaders(id)).outcome, first.lease?.state]).toEqual(['revoked', 'lost']);
  });

  test('has ended when only newer readers are left', async () => {
    const first = read();
    const { id } = await findHolder('a');
    const second = read();
    await fleet.clock.advance(VISIBLE_MS);
    first.finish();
    await fleet.clock.advance(0);
    expect([(await revokeReaders(id)).outcome, second.lease?.state]).toEqual(['notHeld', 'held']);
  });

  test.each([0, 1])('ends the remaining reader after the reader %i has finished', async (index) => {
    const readers = [read(), read()];
    const { id } = await findHolder('a');
    readers[index]?.finish();
    await fleet.clock.advance(VISIBLE_MS);
    expect([(await revokeReaders(id)).outcome, readers[1 - index]?.lease?.state]).toEqual(['revoked', 'lost']);
  });

  test('ends a hung reader that blocks a writer, although readers keep arriving', async () => {
    const hung = read();
    await fleet.clock.advance(VISIBLE_MS);
    const writer = other.hold('a', { wait: '1m' });
    const { id } = await findHolder('a');
    const later = read();
    await fleet.clock.advance(0);
    expect([(await revokeReaders(id)).outcome, hung.lease?.state]).toEqual(['revoked', 'lost']);
    hung.finish();
    later.finish();
    await fleet.clock.advance(5_000);
    expect(writer.lease?.state).toBe('held');
  });
});

test.each([0, 200])('names each method and label that waits in a process with %i other locks', async (otherLocks) => {
  for (let index = 0; index < otherLocks; index++) other.hold(`other:${index}`);
  holder.hold('a');
  await fleet.clock.advance(0);

  for (const options of [{ method: 'A.pay' }, { label: 'import' }, { method: 'A.pay' }, { method: 'A.cancel' }]) {
    other.hold('a', options);
    await fleet.clock.advance(10);
  }

  await fleet.clock.advance(VISIBLE_MS);
  const { waiters } = await operator.locks.inspect('a');
  expect(waiters.map(({ method, label, count }) => [method ?? label, count])).toEqual([
    ['A.pay', 2],
    ['import', 1],
    ['A.cancel', 1],
  ]);
});

describe('`otherKeys` of a holder', () => {
  const hang = () => gate().opened;

  test.each<CallOptions>([{}, { wait: 0 }])(
    'names the keys of its own call with %j, and of no other',
    async (options) => {
      watch(holder.locks.using(['x', 'y'], options, hang));
      watch(holder.locks.using(['v', 'w'], options, hang));
      holder.hold('z', options);
      const { id, otherKeys } = await findHolder('x');
      expect([otherKeys, (await findHolder('z')).otherKeys]).toEqual([['y'], undefined]);
      expect((await revoke('x', id)).holder?.otherKeys).toEqual(['y']);
      expect((await findHolder('y')).otherKeys).toBeUndefined();
    },
  );

  test('names the keys of nested and enclosing calls', async () => {
    watch(holder.locks.using(['x', 'y'], () => holder.locks.using('z', hang)));
    expect((await findHolder('y')).otherKeys).toEqual(['x', 'z']);
    expect((await findHolder('z')).otherKeys).toEqual(['x', 'y']);
  });

  test('does not connect the calls that a leader or a finished call has started', async () => {
    const holdEach = (...keys: string[]) => keys.forEach((key) => holder.hold(key));
    watch(holder.locks.lead('leader', () => (holdEach('a', 'b'), hang())));
    watch(holder.locks.using('outer', () => holdEach('c', 'd')));
    expect([(await findHolder('a')).otherKeys, (await findHolder('c')).otherKeys]).toEqual([undefined, undefined]);
  });
});
