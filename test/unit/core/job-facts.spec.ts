import { hostname } from 'node:os';
import { every, type JobOptions, type JobWork, type Locker } from '../../../lib/core/index.js';
import { MAX_MARK_LENGTH } from '../../../lib/core/contract/marks.js';
import { getJobFactsKey } from '../../../lib/core/contract/derived-key.js';
import { addStart, parseJobFacts, serializeJobFacts } from '../../../lib/core/recipes/jobs/records/job-facts.js';
import { never, pause } from '../../support/core/faulty-backend.js';
import { Fixture, watch } from '../../support/core/fixture.js';

const MINUTE = 60_000;

let fixture: Fixture;
let start: number;

beforeEach(() => {
  fixture = new Fixture({ heartbeat: false });
  start = fixture.clock.wall();
});

const at = (minutes: number, ms = 0): Date => new Date(start + minutes * MINUTE + ms);
const startProcess = (instance: string): Locker => fixture.createLocker({ heartbeat: false, instance });
const getStatus = () => fixture.locker.jobStatus('settle');
const readFacts = async () => (await fixture.real.marks.read(getJobFactsKey('settle'))).text;
const succeed = (): void => undefined;
const throwing = (error: unknown) => (): never => {
  throw error;
};

/** Fires the timer of one process at the next full minute. */
async function tick(locker: Locker, work: JobWork, options?: JobOptions): Promise<void> {
  await fixture.clock.advance(MINUTE);
  watch(locker.job('settle', every(MINUTE), options).ring(work));
  await fixture.settle();
}

it('shows the process of the current and of the last run', async () => {
  await tick(startProcess('web-1'), succeed);
  await tick(startProcess('web-2'), never);

  const origin = { host: hostname(), pid: process.pid };
  const expected = { lastRun: { instance: 'web-1', ...origin }, running: { instance: 'web-2', ...origin } };
  expect(await getStatus()).toMatchObject(expected);
  expect(await fixture.locker.jobs()).toMatchObject([expected]);
});

it('keeps the last success through failures, and the last error after a success', async () => {
  const locker = startProcess('web-1');
  await tick(locker, succeed);
  await tick(locker, throwing(new TypeError('first')));
  await tick(locker, throwing(Object.assign(new Error('second'), { code: 'ECONNREFUSED' })));
  await fixture.clock.advance(500);

  const lastError = { name: 'Error', code: 'ECONNREFUSED', at: at(3) };
  expect(await getStatus()).toMatchObject({ lastSuccess: at(1), lastError, failingMs: MINUTE + 500 });

  await locker.job('settle', every(MINUTE)).runNow(succeed);
  expect(await getStatus()).toMatchObject({ lastSuccess: at(3, 500), lastError, failingMs: 0 });

  await tick(locker, throwing(new Error('third')));
  await fixture.clock.advance(200);
  expect((await getStatus()).failingMs).toBe(200);
});

class PaymentError extends Error {}

const withGetters = Object.defineProperties(new Error('ada@example.com'), {
  name: { get: throwing(new Error('getter')) },
  code: { get: throwing(new Error('getter')) },
});

it.each([
  ['a subclass without a name', new PaymentError('ada@example.com'), 'PaymentError', undefined],
  ['a numeric code', Object.assign(new RangeError('ada@example.com'), { code: 11_000 }), 'RangeError', '11000'],
  ['a message as the code', Object.assign(new Error('x'), { code: 'no user ada@example.com' }), 'Error', undefined],
  ['a message as the name', Object.assign(new Error('x'), { name: 'ada@example.com' }), 'Error', undefined],
  ['getters that throw', withGetters, 'Error', undefined],
  ['a string', 'ada@example.com', 'string', undefined],
  ['an object without a prototype', Object.create(null), 'Error', undefined],
])('stores only the name and the code of %s', async (_, error, name, code) => {
  await tick(startProcess('web-1'), throwing(error));

  expect((await getStatus()).lastError).toEqual({ name, code, at: at(1) });
  expect(await readFacts()).not.toContain('ada');
});

it('counts the success of a late run, and still shows that a newer run has failed', async () => {
  const [slow, other] = [startProcess('slow'), startProcess('other')];
  await tick(slow, () => pause(fixture.clock, 90_000), { maxHold: '30s' });
  await tick(other, throwing(new Error('newer')), { maxHold: '30s' });
  await fixture.clock.advance(40_000);

  expect(await getStatus()).toMatchObject({
    lastRun: { outcome: 'failed', instance: 'other' },
    lastSuccess: at(2, 30_000),
    failingMs: 40_000,
  });
});

it('keeps the process of the current run if the start of an earlier run is written late', () => {
  const current = { since: start + MINUTE, host: 'b', pid: 2, instance: 'web-2' };
  const earlier = { since: start, host: 'a', pid: 1, instance: 'web-1' };

  expect(addStart({ run: current }, {}, earlier).run).toEqual(current);
});

it('takes a success from the job record if its facts were not written', async () => {
  const locker = startProcess('web-1');
  await tick(locker, succeed);
  await fixture.real.marks.replace(getJobFactsKey('settle'), await readFacts(), '{"v":1}');
  expect(await getStatus()).toMatchObject({ lastSuccess: at(1), lastRun: { instance: undefined } });

  await tick(locker, throwing(new Error('failed')));
  expect((await getStatus()).lastSuccess).toEqual(at(1));
});

it('stores no facts for once(), whose keys are unlimited', async () => {
  await fixture.locker.once('settle', succeed);

  expect(await readFacts()).toBeUndefined();
  expect((await getStatus()).lastSuccess).toEqual(at(0));
});

it('keeps the fields of a later release', async () => {
  await fixture.real.marks.replace(getJobFactsKey('settle'), undefined, '{"v":1,"later":true}');
  await tick(startProcess('web-1'), succeed);

  expect(await readFacts()).toContain('"later":true');
});

it('fits the longest facts into the shortest mark that a backend must store', () => {
  const origin = { since: start, host: 'ü'.repeat(100), pid: 4_194_304, instance: 'ü'.repeat(100) };
  const text = serializeJobFacts(
    {
      pause: { since: start, reason: 'ü'.repeat(200), until: start },
      timeZone: 'America/Argentina/ComodRivadavia',
      zoneOffsets: [-39_600_000, -39_600_000],
      missedUntil: start,
      missedId: '01234567',
      intervalMs: 2 ** 31,
      run: origin,
      last: origin,
      lastSuccess: start,
      lastError: { name: 'n'.repeat(60), code: 'c'.repeat(60), at: start },
      failingSince: start,
    },
    MAX_MARK_LENGTH,
  );

  expect(text.length).toBeLessThanOrEqual(MAX_MARK_LENGTH);
  expect(parseJobFacts(text)?.pause?.reason).toBe('ü'.repeat(33));
});

it.each([
  '',
  '[]',
  '{"v":2}',
  '{"v":1,"pause":true}',
  '{"v":1,"pause":{"since":"now","reason":"x"}}',
  '{"v":1,"pause":{"since":1,"reason":"x","until":null}}',
  '{"v":1,"run":{"since":1}}',
  '{"v":1,"lastError":{"name":1,"at":1}}',
  '{"v":1,"lastSuccess":1e300}',
  '{"v":1,"timeZone":1}',
])('rejects the mark %j', (text) => {
  expect(parseJobFacts(text)).toBeUndefined();
});
