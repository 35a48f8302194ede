import { once } from 'node:events';
import { SpanStatusCode } from '@opentelemetry/api';
import { type SpanProcessor, TracerProvider } from '@opentelemetry/sdk-trace';
import { currentLease, lockChannels, type Locker } from 'nestjs-locked/core';
import { instrumentLocks } from 'nestjs-locked/opentelemetry';
import { every } from '../../../lib/core/recipes/jobs/schedule/schedule.js';
import { allowWarnings } from '../../support/allow-warnings.js';
import { FakeCache } from '../../support/core/fake-cache.js';
import { blackhole } from '../../support/core/faulty-backend.js';
import { failure, Fixture, gate, LEASE } from '../../support/core/fixture.js';
import { inSpan, lockedCallPaths, recordSpans } from '../../support/span-recorder.js';
import { subscribeTo } from '../../support/subscribe-to.js';

allowWarnings(/^NESTJS_LOCKED_METRICS .* no meter provider/);

describe('OpenTelemetry spans', () => {
  const spans = recordSpans();
  const label = 'x';
  const work = () => inSpan('work');
  let fixture: Fixture;
  let locker: Locker;

  beforeEach(() => {
    fixture = new Fixture();
    ({ locker } = fixture);
    instrumentLocks(locker, { attributes: { app: 'shop' } });
  });

  test.each<[string, () => Promise<unknown>]>([
    ['using()', () => locker.using('a', { label }, work)],
    ['several keys', () => locker.using(['a', 'b'], { label }, work)],
    ['a shared lock', () => locker.using('a', { label, mode: 'shared' }, work)],
    ['once()', () => locker.once('a', { label }, work)],
    ['a job', () => locker.job('a', every(60_000), { label }).ring(work)],
    ['refresh()', () => locker.refresh(new FakeCache(fixture.clock), 'a', { label, fresh: '1m' }, work)],
  ])('nest the work inside the hold for %s', async (_name, call) => {
    await inSpan('request', call);
    expect(spans.paths()).toEqual(lockedCallPaths('request', label));
  });

  test('keep their own parent after a local handover', async () => {
    const call = (id: string) => inSpan(id, () => locker.using('a', { label }, () => inSpan(`work ${id}`)));
    await Promise.all([call('1'), call('2')]);
    expect(fixture.backend.count('acquire')).toBe(1);
    expect(spans.paths()).toEqual([...lockedCallPaths('1', label, 'work 1'), ...lockedCallPaths('2', label, 'work 2')]);
  });

  test('cover acquire() until the release, wherever that happens', async () => {
    let release!: () => Promise<unknown>;
    await inSpan('request', async () => {
      const lease = await locker.acquire('a');
      release = () => lease.release();
    });
    expect(spans.paths()).toEqual(['request', 'request > lock wait']);
    await inSpan('other', release);
    expect(spans.paths()).toEqual(['other', 'request', 'request > lock hold', 'request > lock wait']);
  });

  test('have no second hold for a reentrant call', async () => {
    await locker.using('a', () => locker.using('a', work));
    expect(spans.paths()).toEqual(['lock hold', 'lock hold > lock wait', 'lock hold > work', 'lock wait']);
  });

  test('describe the lock without its key, and link a hold without a parent to its wait', async () => {
    const token = await locker.using('secret', { label, method: 'Orders.pay' }, () => currentLease().token);
    const [[wait], [hold]] = [spans.named('lock wait x'), spans.named('lock hold x')];
    const common = {
      app: 'shop',
      'lock.label': label,
      'lock.role': 'call',
      'lock.mode': 'exclusive',
      'lock.backend.name': 'default',
      'lock.backend.type': 'memory',
      'code.function.name': 'Orders.pay',
    };
    expect(wait?.attributes).toEqual({ ...common, 'lock.outcome': 'granted' });
    expect(hold?.attributes).toEqual({ ...common, 'lock.tokens': [String(token)] });
    expect(hold?.links.map(({ context }) => context.spanId)).toEqual([wait?.spanContext().spanId]);
  });

  test('mark a timeout as an error, but not a busy key with wait: 0', async () => {
    await fixture.createLocker().acquire('a');
    await locker.tryAcquire('a');
    const call = failure(locker.using('a', { wait: '1s' }, work));
    await fixture.clock.advance(1_000);
    await call;
    expect(spans.named('lock wait').map(({ status, attributes }) => [attributes['lock.code'], status.code])).toEqual([
      ['LOCK_BUSY', SpanStatusCode.UNSET],
      ['LOCK_TIMEOUT', SpanStatusCode.ERROR],
    ]);
    expect(spans.named('lock hold')).toEqual([]);
  });

  test('record the error of the callback, and pass it on', async () => {
    const error = new RangeError('No stock.');
    expect(await failure(locker.using('a', () => Promise.reject(error)))).toBe(error);
    expect(spans.named('lock hold')).toMatchObject([
      {
        status: { code: SpanStatusCode.ERROR, message: 'No stock.' },
        attributes: { 'error.type': 'RangeError' },
        events: [{ name: 'exception' }],
      },
    ]);
  });

  test('record only the code of a lock error, whose message contains a key', async () => {
    await fixture.createLocker().acquire('secret');
    await failure(locker.using('a', () => locker.acquire('secret', { wait: 0 })));
    expect(spans.named('lock hold')).toMatchObject([{ status: { message: 'LOCK_BUSY' }, events: [] }]);
  });

  test('end the hold with an error when the lease is lost, although the callback hangs', async () => {
    fixture.backend.always.renew = blackhole;
    void locker.using('a', () => gate().opened);
    await fixture.settle();
    await fixture.clock.advance(LEASE.ms);
    expect(spans.named('lock hold')).toMatchObject([
      { status: { code: SpanStatusCode.ERROR }, attributes: { 'lock.lost.reason': 'expired' } },
    ]);
  });

  test("do not put a leader's work into one endless trace", async () => {
    const election = locker.lead('a', ({ signal }) => Promise.all([work(), once(signal, 'abort')]));
    await fixture.settle();
    locker.stepDown();
    await election;
    expect(spans.paths()).toEqual(['work']);
  });

  test('are not recorded with spans: false, or after close()', async () => {
    const other = fixture.createLocker();
    instrumentLocks(other, { spans: false });
    instrumentLocks(other).close();
    await other.using('a', work);
    expect(spans.paths()).toEqual(['work']);
  });

  test('do not fail the call if a span processor throws', async () => {
    const error = new Error('The processor is broken.');
    const processor: SpanProcessor = {
      onStart: () => undefined,
      onEnd: () => {
        throw error;
      },
      forceFlush: () => Promise.resolve(),
      shutdown: () => Promise.resolve(),
    };
    instrumentLocks(locker, { tracerProvider: new TracerProvider({ spanProcessors: [processor] }) });
    const errors: unknown[] = [];
    const unsubscribe = subscribeTo(lockChannels.trouble, (event) => errors.push(event.error));
    const result = await locker.using('a', () => 42).finally(unsubscribe);
    expect([result, errors]).toEqual([42, [error, error]]);
    expect(await fixture.probeToken('a')).toBeDefined();
  });
});
