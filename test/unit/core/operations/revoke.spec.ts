import { once } from 'node:events';
import { every, LockBackendError, Locker, LockOptionsError, LockUsageError } from '../../../../lib/core/index.js';
import { getProbe } from '../../../../lib/core/locker-probe.js';
import { appliedButFails, delayRequest, fails } from '../../../support/core/faulty-backend.js';
import { watch } from '../../../support/core/fixture.js';
import { SessionBackend } from '../support/session-backend.js';
import { Fleet, type Process, VISIBLE_MS } from './fleet.js';

describe('revoke()', () => {
  let fleet: Fleet;
  let holder: Process;
  let operator: Process;

  beforeEach(() => {
    fleet = new Fleet();
    holder = fleet.start('holder');
    operator = fleet.start('operator');
  });

  /** Revokes the oldest holder of the key. */
  async function revoke(key: string, from = operator) {
    const [target] = (await from.locks.inspect(key)).holders;
    return await fleet.finish(from.locks.revoke(key, { id: target!.id, reason: 'stuck' }));
  }

  test('does not let a later call start beside the revoked work at the end of a drain', async () => {
    const call = holder.hold('a');
    await fleet.clock.advance(VISIBLE_MS);
    await revoke('a');
    const drained = watch(getProbe(holder.locks).calls.finishRunning(100));
    const later = watch(holder.locks.using('a', () => 'ran'));
    await fleet.clock.advance(200);
    expect([drained.state, call.result.state]).toEqual(['done', 'pending']);
    expect(later.error).toMatchObject({ code: 'LOCK_SHUTDOWN' });
  });

  test('aborts the signal, and passes the key on as soon as the work has settled', async () => {
    const call = holder.hold('a');
    await fleet.clock.advance(VISIBLE_MS);
    const next = operator.hold('a');
    const result = await fleet.finish(operator.locks.revoke('a', { token: call.lease!.token, reason: 'stuck' }));
    expect(result).toMatchObject({ key: 'a', outcome: 'revoked', holder: { instance: 'holder' } });
    expect(call.lease?.signal.reason).toMatchObject({ code: 'LOCK_LOST', reason: 'forced' });
    expect(() => call.lease?.assertHeld()).toThrow('revoked');
    expect((await operator.locks.inspect('a')).holders).toMatchObject([
      { revocation: { reason: 'stuck', isConfirmed: true } },
    ]);
    await fleet.clock.advance(3_000);
    expect(next.lease).toBeUndefined();
    call.finish();
    await fleet.clock.advance(0);
    await fleet.clock.advance(0);
    expect(next.lease?.state).toBe('held');
    expect(call.result.error).toMatchObject({ reason: 'forced', completed: true });
    expect(holder.logs).toEqual([
      expect.stringMatching(/"a".*lost after 3 s \(reason: forced\). It was revoked: "stuck"/),
    ]);
  });

  test.each(['operator', 'holder'] as const)(
    'if the work never settles, a waiter in the process of the %s gets the key when the result said',
    async (name) => {
      const call = holder.hold('a');
      await fleet.clock.advance(VISIBLE_MS);
      const next = { operator, holder }[name].hold('a');
      const { freeInMs = NaN } = await revoke('a');
      expect(freeInMs).toBeLessThanOrEqual(10_000);
      const renewals = holder.backend.count('renew');
      await fleet.clock.advance(freeInMs - 10);
      expect(holder.backend.count('renew')).toBe(renewals);
      expect(next.lease).toBeUndefined();
      await fleet.clock.advance(20);
      expect(next.lease?.state).toBe('held');
      // The late end of the old call must not release the new lease.
      call.finish();
      await fleet.clock.advance(100);
      expect(next.lease?.state).toBe('held');
      expect(await fleet.start('third').locks.tryAcquire('a')).toBeUndefined();
    },
  );

  test('a revoked hold is not handed over, because it is no longer renewed', async () => {
    const options = { handOver: { time: '1h' } } as const;
    const call = holder.hold('a', options);
    const next = holder.hold('a', options);
    await fleet.clock.advance(VISIBLE_MS);
    await revoke('a');
    call.finish();
    await fleet.clock.advance(30_000);
    expect(next.lease?.state).toBe('held');
  });

  test('a late revoke never hits a newer grant, even after a local handover', async () => {
    const options = { handOver: { time: '1h' } } as const;
    const call = holder.hold('a', options);
    const next = holder.hold('a', options);
    await fleet.clock.advance(VISIBLE_MS);
    const token = call.lease!.token;
    call.finish();
    await fleet.clock.advance(0);
    expect(holder.backend.count('acquire')).toBe(1);
    await fleet.finish(operator.locks.revoke('a', { token, reason: 'late' }));
    await fleet.clock.advance(20_000);
    expect(await operator.locks.revoke('a', { token, reason: 'later' })).toMatchObject({ outcome: 'notHeld' });
    expect(next.lease?.state).toBe('held');
  });

  test('a command that is delayed until the key has a new holder does nothing', async () => {
    const call = holder.hold('a');
    await fleet.clock.advance(VISIBLE_MS);
    operator.backend.next.replaceMark = [delayRequest(1_900)];
    const revoking = operator.locks.revoke('a', { token: call.lease!.token, reason: 'late' });
    await fleet.clock.advance(0);
    call.finish();
    await fleet.clock.advance(0);
    const next = holder.hold('a');
    expect(await fleet.finish(revoking)).toMatchObject({ outcome: 'notHeld' });
    await fleet.clock.advance(20_000);
    expect(next.lease?.state).toBe('held');
  });

  test('does not report a grant as ended while the heartbeat still names the previous turn of its hold', async () => {
    const options = { handOver: { time: '5s' } } as const;
    const first = holder.hold('a', options);
    const second = holder.hold('a', options);
    await fleet.clock.advance(VISIBLE_MS);
    first.finish();
    await fleet.clock.advance(0);
    expect(holder.backend.count('acquire')).toBe(1);
    const result = await operator.locks.revoke('a', { token: second.lease!.token, reason: 'stuck' });
    expect(result.outcome).toBe('unknownHolder');
  });

  test('a dead holder keeps the key until its lease ends', async () => {
    holder.hold('a');
    await fleet.clock.advance(VISIBLE_MS);
    holder.disconnect();
    const next = operator.hold('a');
    const { outcome, freeInMs = NaN } = await revoke('a');
    expect([outcome, fleet.clock.mono() + freeInMs]).toEqual(['requested', 10_000]);
    await fleet.clock.advance(freeInMs - 1);
    expect(next.lease).toBeUndefined();
    await fleet.clock.advance(2);
    expect(next.lease?.state).toBe('held');
  });

  test('a disconnected holder is revoked when it reconnects', async () => {
    const call = holder.hold('a', { lease: '1m' });
    await fleet.clock.advance(VISIBLE_MS);
    holder.disconnect();
    expect((await revoke('a')).outcome).toBe('requested');
    expect(call.lease?.state).toBe('held');
    holder.reconnect();
    await fleet.clock.advance(5_000);
    expect(call.lease?.signal.reason).toMatchObject({ reason: 'forced' });
  });

  test("a command arrives although the reply to the holder's last heartbeat was lost", async () => {
    const call = holder.hold('a');
    await fleet.clock.advance(VISIBLE_MS);
    holder.backend.next.replaceMark = [appliedButFails(new Error('reset'))];
    await fleet.clock.advance(1_000);
    expect((await revoke('a')).outcome).toBe('revoked');
    expect(call.lease?.state).toBe('lost');
  });

  test('works within one process, without waiting for a heartbeat', async () => {
    const lease = await holder.locks.acquire('a');
    const result = await holder.locks.revoke('a', { token: String(lease.token), reason: 'stuck' });
    expect(result).toMatchObject({ outcome: 'revoked', freeInMs: 9_900 });
    expect(await operator.locks.tryAcquire('a')).toBeUndefined();
    expect(await lease.release()).toEqual({ released: false, reason: 'forced' });
    expect(await operator.locks.tryAcquire('a')).toBeDefined();
  });

  test('keeps the key until a reentrant call has settled too', async () => {
    let inner: ReturnType<Process['hold']> | undefined;
    watch(
      holder.locks.using('a', async ({ signal }) => {
        inner = holder.hold('a', { reentrant: true });
        await once(signal, 'abort');
      }),
    );
    await fleet.clock.advance(VISIBLE_MS);
    await revoke('a');
    expect(inner?.lease?.state).toBe('lost');
    expect(await operator.locks.tryAcquire('a')).toBeUndefined();
    inner?.finish();
    await fleet.clock.advance(0);
    expect(await operator.locks.tryAcquire('a')).toBeDefined();
  });

  test('a session-based hold, which never expires, is released after one lease', async () => {
    const backend = new SessionBackend(fleet.clock, fleet.real);
    const locks = new Locker(backend, { clock: fleet.clock });
    const lease = await locks.acquire('a', { lease: '5s' });
    await locks.revoke('a', { token: lease.token, reason: 'stuck' });
    backend.disconnect(new Error('reset'));
    await fleet.clock.advance(4_999);
    expect(backend.count('release') + backend.count('ping')).toBe(0);
    await fleet.clock.advance(1);
    expect(backend.count('release')).toBe(1);
  });

  test('`maxHold` still limits how long a revoked lease blocks the key, and a shutdown lets it expire', async () => {
    holder.hold('a', { lease: '1h', maxHold: '10s' });
    holder.hold('b', { lease: '1h' });
    await fleet.clock.advance(VISIBLE_MS);
    await revoke('a');
    await revoke('b');
    await fleet.clock.advance(10_000);
    expect([(await operator.locks.inspect('a')).state, (await operator.locks.inspect('b')).state]).toEqual([
      'free',
      'held',
    ]);
    await fleet.finish(holder.locks.close({ drain: '1s' }));
    expect((await operator.locks.inspect('b')).state).toBe('heldByUnknown');
    await fleet.clock.advance(3_600_000);
    expect((await operator.locks.inspect('b')).state).toBe('free');
  });

  test('ends all readers of one process, and no reader of another', async () => {
    const shared = { mode: 'shared' } as const;
    const readers = [holder.hold('a', shared), holder.hold('a', shared)];
    await fleet.clock.advance(1);
    const other = operator.hold('a', shared);
    await fleet.clock.advance(VISIBLE_MS);
    await revoke('a');
    const later = holder.hold('a', shared);
    readers[0]?.finish();
    await fleet.clock.advance(0);
    expect([...readers, other, later].map(({ lease }) => lease?.state)).toEqual(['lost', 'lost', 'held', 'held']);
    expect(await fleet.real.inspect('a')).toHaveLength(3);
    readers[1]?.finish();
    await fleet.clock.advance(0);
    expect(await fleet.real.inspect('a')).toHaveLength(2);
  });

  test('ends one permit, which counts until its work has settled', async () => {
    const calls = [0, 1, 2].map(() => holder.hold('api', { permits: 2 }));
    await fleet.clock.advance(VISIBLE_MS);
    await revoke('api');
    expect(calls.map(({ lease }) => lease?.state)).toEqual(['lost', 'held', undefined]);
    calls[0]?.finish();
    await fleet.clock.advance(0);
    expect(calls[2]?.lease?.state).toBe('held');
  });

  test('cancels the run of a job: the tick fails, is not repeated, and a hung callback does not stop later ticks', async () => {
    const runs: string[] = [];
    const ring = (process: Process, name: string, work: () => unknown) =>
      watch(process.locks.job('report', every(60_000)).ring(() => (runs.push(name), work())));
    const hung = ring(holder, 'hung', () => new Promise(() => undefined));
    await fleet.clock.advance(VISIBLE_MS);
    const standby = ring(operator, 'takeover', () => undefined);
    await revoke('report');
    expect(hung.error).toMatchObject({ reason: 'forced' });
    expect(await operator.locks.jobStatus('report')).toMatchObject({
      lastRun: { outcome: 'failed' },
      running: undefined,
    });
    expect((await operator.locks.inspect('report')).state).toBe('held');
    await fleet.clock.advance(60_000);
    const later = ring(holder, 'later', () => undefined);
    await fleet.clock.advance(0);
    expect([runs, standby.state, later.state]).toEqual([['hung', 'later'], 'done', 'done']);
  });

  test('cancels a forced run of a job in the same way', async () => {
    const forced = watch(holder.locks.job('report', every(60_000)).runNow(() => new Promise(() => undefined)));
    await fleet.clock.advance(VISIBLE_MS);
    const next = watch(operator.locks.acquire('report', { wait: '1m' }));
    await revoke('report');
    expect(forced.error).toMatchObject({ reason: 'forced' });
    expect(await operator.locks.jobStatus('report')).toMatchObject({
      lastRun: { outcome: 'failed' },
      running: undefined,
    });
    await fleet.clock.advance(1_000);
    expect(next.state).toBe('pending');
    await fleet.clock.advance(15_000);
    expect(next.state).toBe('done');
  });

  test('does not repeat a tick whose forced run was revoked', async () => {
    const runs: string[] = [];
    const [job, standby] = [holder, operator].map(({ locks }) => locks.job('report', every(60_000)));
    await job!.syncSchedule();
    await fleet.clock.advance(60_000);
    watch(
      job!.runNow(async ({ signal }) => {
        runs.push('forced');
        await once(signal, 'abort');
        signal.throwIfAborted();
      }),
    );
    await fleet.clock.advance(VISIBLE_MS);
    const ring = watch(standby!.ring(() => runs.push('takeover')));
    await revoke('report');
    await fleet.clock.advance(1_000);
    expect([runs, ring.state]).toEqual([['forced'], 'done']);
  });

  test('frees the key of a job as soon as its callback has stopped', async () => {
    let runs = 0;
    watch(
      holder.locks.job('report', every(60_000)).ring(async ({ signal }) => {
        runs++;
        await once(signal, 'abort');
        signal.throwIfAborted();
      }),
    );
    await fleet.clock.advance(VISIBLE_MS);
    await revoke('report');
    await fleet.clock.advance(0);
    expect([runs, (await operator.locks.inspect('report')).state]).toEqual([1, 'free']);
  });

  test('moves leadership to another candidate, and the revoked leader rejoins a second later', async () => {
    const lead = ({ locks }: Process) => watch(locks.lead('feed', ({ signal }) => once(signal, 'abort')));
    lead(holder);
    await fleet.clock.advance(VISIBLE_MS);
    await revoke('feed', holder);
    await fleet.clock.advance(500);
    lead(operator);
    await fleet.clock.advance(1_000);
    expect([holder.locks.leads('feed'), operator.locks.leads('feed')]).toEqual([false, true]);
    operator.locks.stepDown();
    await fleet.clock.advance(100);
    await fleet.clock.advance(100);
    expect(holder.locks.leads('feed')).toBe(true);
  });

  test('refuses the token of a shared holder', async () => {
    const call = holder.hold('api', { permits: 2 });
    await fleet.clock.advance(VISIBLE_MS);
    await expect(operator.locks.revoke('api', { token: call.lease!.token, reason: 'x' })).rejects.toBeInstanceOf(
      LockUsageError,
    );
  });

  test('changes nothing if no heartbeat names the holder', async () => {
    const call = fleet.start('quiet', { heartbeat: false }).hold('a');
    await fleet.clock.advance(VISIBLE_MS);
    const result = await operator.locks.revoke('a', { token: call.lease!.token, reason: 'stuck' });
    expect(result).toEqual({ key: 'a', outcome: 'unknownHolder', holder: undefined, freeInMs: undefined });
    expect(await operator.locks.revoke('a', { token: 1n, reason: 'old' })).toMatchObject({ outcome: 'notHeld' });
    expect(call.lease?.state).toBe('held');
  });

  test('does not revoke the holder of another key that has the same token', async () => {
    const [a, b] = [holder.hold('a'), holder.hold('b')];
    await fleet.clock.advance(VISIBLE_MS);
    expect(a.lease?.token).toBe(b.lease?.token);
    await fleet.finish(operator.locks.revoke('b', { token: b.lease!.token, reason: 'stuck' }));
    expect([a.lease?.state, b.lease?.state]).toEqual(['held', 'lost']);
  });

  test('cuts a reason that does not fit into a small mark', async () => {
    Object.assign(fleet.real.marks, { maxLength: 1_000 });
    const call = holder.hold('a');
    await fleet.clock.advance(VISIBLE_MS);
    const result = await fleet.finish(
      operator.locks.revoke('a', { token: call.lease!.token, reason: 'ü'.repeat(200) }),
    );
    expect([result.outcome, call.lease?.state]).toEqual(['revoked', 'lost']);
    expect(result.freeInMs).toBeGreaterThan(5_000);
  });

  test('throws if the heartbeats cannot be read', async () => {
    operator.backend.always.readMark = fails(new Error('down'));
    await expect(operator.locks.revoke('a', { token: 1n, reason: 'x' })).rejects.toBeInstanceOf(LockBackendError);
  });

  test.each([
    undefined,
    { reason: 'x' },
    { token: 1n },
    { token: 1, reason: 'x' },
    { token: '1e3', reason: 'x' },
    { token: 1n, id: 'abcdef01-1', reason: 'x' },
    { id: 'nope', reason: 'x' },
    { token: 1n, reason: ' ' },
    { token: 1n, reason: 'x'.repeat(201) },
  ])('rejects invalid options %#', async (options) => {
    await expect(operator.locks.revoke('a', options as never)).rejects.toBeInstanceOf(LockOptionsError);
  });
});
