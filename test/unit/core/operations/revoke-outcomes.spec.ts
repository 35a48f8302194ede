import type { CallOptions } from '../../../../lib/core/index.js';
import { delayRequest } from '../../../support/core/faulty-backend.js';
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
    'does not call a holder dead whose call has just ended with %j',
    async (options) => {
      const call = holder.hold('a', options);
      holder.hold('a', options);
      const { id } = await findHolder('a');
      call.finish();
      await fleet.clock.advance(0);
      expect(await revoke('a', id)).toMatchObject({ outcome: 'revoked' });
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
