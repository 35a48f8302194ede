import { once } from 'node:events';
import { every, type Lease, type Locker } from '../../../lib/core/index.js';
import { getProbe } from '../../../lib/core/locker-probe.js';
import { Fixture, watch } from '../../support/core/fixture.js';

const hourly = every(3_600_000);
const DRAIN_MS = 10_000;

let fixture: Fixture;
let locker: Locker;
let takeovers: number;

beforeEach(() => {
  fixture = new Fixture({ heartbeat: false });
  locker = fixture.locker;
  takeovers = 0;
});

const sleep = (ms: number) => new Promise<void>((resolve) => void fixture.clock.setTimer(resolve, ms));
const returnOnSignal = ({ signal }: Lease) => once(signal, 'abort');
const throwOnSignal = ({ signal }: Lease) => once(signal, 'abort').then(() => signal.throwIfAborted());

const checkSignalAfter =
  (ms: number) =>
  async ({ signal }: Lease): Promise<void> => {
    await sleep(ms);
    signal.throwIfAborted();
  };

/** Starts a run in `locker`, and a standby in another process. */
async function startRun(work: (lease: Lease) => unknown): Promise<void> {
  void locker.job('job', hourly).ring(work);
  await fixture.settle();
  const standby = fixture.createLocker({ heartbeat: false });
  void standby.job('job', hourly).ring(() => takeovers++);
  await fixture.settle();
}

const readOutcome = async (key = 'job') => (await fixture.createLocker().jobStatus(key)).lastRun?.outcome;

describe.each([
  ['close()', () => void locker.close()],
  ['stepDown()', () => locker.stepDown()],
])('after %s', (_name, shutDown) => {
  it('a run that uses its signal is done if it returns within the drain', async () => {
    await startRun(checkSignalAfter(DRAIN_MS - 1));
    shutDown();
    await fixture.clock.advance(60_000);

    expect([takeovers, await readOutcome()]).toEqual([0, 'done']);
  });

  it.each([
    ['returns', returnOnSignal],
    ['throws', throwOnSignal],
    ['returns after a last step', (lease: Lease) => returnOnSignal(lease).then(() => sleep(300))],
    ['throws after a last step', (lease: Lease) => returnOnSignal(lease).then(() => checkSignalAfter(300)(lease))],
  ])('a run that %s on its signal has the whole drain, and is then taken over at once', async (_end, work) => {
    await startRun(work);
    shutDown();
    await fixture.clock.advance(DRAIN_MS - 1);
    expect(takeovers).toBe(0);

    await fixture.clock.advance(900);
    expect(takeovers).toBe(1);
  });

  it('a run that throws is repeated, because the shutdown may have caused its error', async () => {
    await startRun(() => sleep(1_000).then(() => Promise.reject(new Error('pool is closed'))));
    shutDown();
    await fixture.clock.advance(2_000);

    expect(takeovers).toBe(1);
  });

  it('a standby stops at once, and no new tick starts', async () => {
    const lease = await fixture.createLocker().acquire('job');
    const job = locker.job('job', hourly);
    const standby = watch(job.ring(() => takeovers++));
    const forced = watch(job.runNow(() => takeovers++));
    await fixture.settle();
    shutDown();
    await fixture.settle();
    expect([standby.state, forced.error]).toMatchObject(['done', { code: 'LOCK_SHUTDOWN' }]);

    await lease.release();
    await job.ring(() => takeovers++);
    expect(takeovers).toBe(0);
  });

  it('stopping the job does not shorten the drain', async () => {
    await startRun(checkSignalAfter(DRAIN_MS - 1));
    shutDown();
    locker.job('job', hourly).remove();
    await fixture.clock.advance(60_000);

    expect([takeovers, await readOutcome()]).toEqual([0, 'done']);
  });

  it.each([
    ['resolves if it returns within the drain', checkSignalAfter(DRAIN_MS - 1), undefined, 'done'],
    ['rejects if it returns on its signal', returnOnSignal, 'LOCK_SHUTDOWN', undefined],
  ])('a forced run %s', async (_end, work, code, outcome) => {
    const forced = watch(locker.job('job', hourly).runNow(work));
    await fixture.settle();
    shutDown();
    await fixture.clock.advance(DRAIN_MS + 1);

    expect(forced.state).not.toBe('pending');
    expect([(forced.error as { code: string } | undefined)?.code, await readOutcome()]).toEqual([code, outcome]);
  });
});

it('the `drain` of close() replaces that of an earlier stepDown()', async () => {
  await startRun(checkSignalAfter(30_000));
  locker.stepDown();
  void locker.close({ drain: '1m' });
  await fixture.clock.advance(60_000);

  expect([takeovers, await readOutcome()]).toEqual([0, 'done']);
});

it('Job.stop() aborts the signal at once if there is no shutdown', async () => {
  await startRun(returnOnSignal);
  locker.job('job', hourly).stop();
  await fixture.clock.advance(900);

  expect(takeovers).toBe(1);
});

describe('once() during a shutdown', () => {
  it.each([
    ['is done if it returns within the drain', checkSignalAfter(DRAIN_MS - 1), undefined, 0],
    ['is done if it returns later, and has not used its signal', () => sleep(DRAIN_MS + 1), undefined, 0],
    ['is not done if it returns on its signal', returnOnSignal, 'LOCK_LOST', 1],
    ['is not done if it throws on its signal', throwOnSignal, 'LOCK_LOST', 1],
  ])('%s', async (_name, work, code, repeats) => {
    const first = watch(locker.once<unknown>('task', work));
    await fixture.settle();
    locker.stepDown();
    // Like an application, whose Locker stays open after the drain.
    void getProbe(locker).calls.finishRunning(DRAIN_MS);
    await fixture.clock.advance(DRAIN_MS + 1);
    const second = watch(fixture.createLocker().once('task', () => takeovers++));
    await fixture.clock.advance(900);

    expect((first.error as { code: string } | undefined)?.code).toBe(code);
    expect([second.state, takeovers]).toEqual(['done', repeats]);
  });
});
