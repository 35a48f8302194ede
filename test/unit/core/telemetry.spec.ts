import type { Channel } from 'node:diagnostics_channel';
import { lockChannels, type LockEvents } from '../../../lib/core/index.js';
import { blackhole, fails } from '../../support/core/faulty-backend.js';
import { failure, gate, LEASE, Fixture } from '../../support/core/fixture.js';
import { subscribeTo } from '../../support/subscribe-to.js';

type ChannelName = keyof LockEvents;
const CHANNEL_NAMES = Object.keys(lockChannels) as ChannelName[];

describe('telemetry', () => {
  let fixture: Fixture;
  let events: [ChannelName, object][];
  const unsubscribers: (() => void)[] = [];

  beforeEach(() => {
    fixture = new Fixture({ name: 'ledger' });
    events = [];
    for (const name of CHANNEL_NAMES) {
      const record = (event: unknown): void => void events.push([name, event as object]);
      expect(lockChannels[name].name).toBe(`nestjs-locked:${name}`);
      unsubscribers.push(subscribeTo(lockChannels[name] as Channel, record));
    }
  });
  afterEach(() => {
    for (const unsubscribe of unsubscribers.splice(0)) unsubscribe();
  });
  const source = (label = ''): object => ({ locker: fixture.locker.id, name: 'ledger', backend: 'memory', label });
  const getEvents = (name: ChannelName): object[] =>
    events.filter(([channel]) => channel === name).map(([, event]) => event);

  test('publishes grants, local handovers and releases with their durations', async () => {
    const first = await fixture.locker.acquire('secret', { label: 'order:<id>' });
    const waiting = fixture.locker.acquire('secret', { label: 'b' });
    await fixture.clock.advance(7);
    await first.release();
    const second = await waiting;
    await second.release();
    expect(events.filter(([name]) => name !== 'call')).toEqual([
      ['granted', { ...source('order:<id>'), token: first.token, waitedMs: 0, handedOver: false }],
      ['released', { ...source('order:<id>'), token: first.token, heldMs: 7 }],
      ['granted', { ...source('b'), token: second.token, waitedMs: 7, handedOver: true }],
      ['released', { ...source('b'), token: second.token, heldMs: 0 }],
    ]);
  });

  test('publishes every refusal with the error code that the caller received', async () => {
    await fixture.createLocker().acquire('secret');
    const label = 'x';
    await fixture.locker.tryAcquire('secret', { label });
    await failure(fixture.locker.acquire('secret', { label, signal: AbortSignal.abort() }));
    const late = failure(fixture.locker.acquire('secret', { label, wait: '1s' }));
    await fixture.locker.tryAcquire('secret', { label });
    await fixture.clock.advance(1_000);
    await late;
    fixture.backend.next.acquire = [fails(new Error('down'))];
    await failure(fixture.locker.acquire('secret', { label }));
    expect(getEvents('refused')).toMatchObject([
      { ...source(label), code: 'LOCK_BUSY', waitedMs: 0 },
      { ...source(label), code: 'LOCK_ABORTED', waitedMs: 0 },
      { ...source(label), code: 'LOCK_BUSY', waitedMs: 0 },
      { ...source(label), code: 'LOCK_TIMEOUT', waitedMs: 1_000 },
      { ...source(label), code: 'LOCK_BACKEND', waitedMs: 0 },
    ]);
  });

  test('publishes suspect and then lost, once each, for a lost lease', async () => {
    const lease = await fixture.locker.acquire('secret', { label: 'x' });
    fixture.backend.always.renew = blackhole;
    await fixture.clock.advance(LEASE.ms);
    await lease.release();
    expect(events.map(([name]) => name)).toEqual(['granted', 'call', 'suspect', 'lost']);
    const error = expect.objectContaining({
      message: expect.stringContaining('did not respond to the lease renewal in time'),
    });
    expect(events[2]?.[1]).toEqual({ ...source('x'), error });
    expect(events[3]?.[1]).toEqual({ ...source('x'), token: lease.token, reason: 'expired' });
  });

  test('F03: does not publish suspect if the renewal reply arrived while the event loop was blocked', async () => {
    const lease = await fixture.locker.acquire('secret', { label: 'x' });
    const replied = gate();
    fixture.backend.next.renew = [
      async (apply) => {
        const reply = apply();
        await replied.opened;
        return await reply;
      },
    ];
    for (let i = 0; i < LEASE.ms && fixture.backend.count('renew') === 0; i += 10) await fixture.clock.advance(10);
    expect(fixture.backend.count('renew')).toBe(1);
    // Block for longer than the renewal timeout, so that the reply cannot be read in time.
    fixture.clock.block(LEASE.ms / 3);
    setImmediate(() => setImmediate(replied.open));
    await fixture.clock.advance(0);
    expect(events.map(([name]) => name)).toEqual(['granted', 'call']);
    expect(lease.state).toBe('held');
    await lease.release();
  });

  test('publishes suspect after a failed renewal, with the backend error as the cause', async () => {
    fixture.backend.next.renew = [fails(new Error('connection lost'))];
    await fixture.locker.acquire('secret', { label: 'x' });
    await fixture.clock.advance(LEASE.ms);
    const error = {
      message: expect.stringContaining('The renew request to the lock backend failed'),
      cause: { message: 'connection lost' },
    };
    expect(getEvents('suspect')).toMatchObject([{ ...source('x'), error }]);
  });

  test('publishes suspect with an explanation when the machine may have slept', async () => {
    const lease = await fixture.locker.acquire('secret', { label: 'x' });
    fixture.clock.sleep(2 * LEASE.margin);
    lease.assertHeld();
    const error = expect.objectContaining({ message: expect.stringContaining('may have slept') });
    expect(getEvents('suspect')).toEqual([{ ...source('x'), error }]);
  });

  test('publishes background errors that no caller can receive', async () => {
    fixture.backend.always.release = fails(new Error('down'));
    await fixture.locker.using('secret', { label: 'x' }, () => undefined);
    await fixture.clock.advance(60_000);
    expect(getEvents('trouble')).toMatchObject([source('x'), source()]);
    await fixture.locker.acquire('secret', { label: 'y', maxHold: 20 });
    await fixture.clock.advance(20);
    expect(getEvents('trouble')[2]).toMatchObject(source('y'));
    const disposed = await fixture.locker.acquire('disposed', { label: 'd' });
    await disposed[Symbol.asyncDispose]();
    expect(getEvents('trouble').slice(3)).toContainEqual(expect.objectContaining(source('d')));
    // Lets the retries of those releases end first.
    await fixture.clock.advance(60_000);
    fixture.backend.next.acquire = [fails(new Error('down'))];
    fixture.backend.always.abandon = fails(new Error('still down'));
    await failure(fixture.locker.acquire('other', { label: 'z' }));
    await fixture.clock.advance(60_000);
    expect(getEvents('trouble').at(-1)).toMatchObject({
      ...source(),
      error: {
        message: expect.stringContaining('The abandon request to the lock backend failed'),
        cause: { message: 'still down' },
      },
    });
  });

  test('no event contains a key or an owner', async () => {
    await fixture.locker.using('secret', () => undefined);
    await fixture.createLocker().acquire('secret');
    await fixture.locker.tryAcquire('secret');
    fixture.backend.next.acquire = [fails(new Error('down'))];
    await failure(fixture.locker.acquire('secret'));
    const json = JSON.stringify(events, (_, value: unknown) => (typeof value === 'bigint' ? String(value) : value));
    expect(json).not.toContain('secret');
    for (const { owner } of fixture.backend.calls) if (owner) expect(json).not.toContain(owner);
  });

  test('publishes nothing without subscribers', async () => {
    for (const unsubscribe of unsubscribers.splice(0)) unsubscribe();
    const published: unknown[] = [];
    CHANNEL_NAMES.forEach((name) => (lockChannels[name].publish = (event) => void published.push(event)));
    await fixture.locker.using('k', () => undefined);
    await fixture.locker.using('k', () => fixture.locker.tryAcquire('k'));
    // Channels outlive this spec file. Delete the stub instead of restoring the old method: `publish` comes from the
    // prototype, which Node swaps when the first subscriber is added.
    for (const name of CHANNEL_NAMES) Reflect.deleteProperty(lockChannels[name], 'publish');
    expect(published).toEqual([]);
  });
});
