import { every } from '../../../../lib/core/index.js';
import { getCatalogueKey } from '../../../../lib/core/operations/record-keys.js';
import { delayRequest, fails } from '../../../support/core/faulty-backend.js';
import { Fleet, type Process } from './fleet.js';

const MINUTE = every(60_000);
const HOUR = 3_600_000;

describe('jobs()', () => {
  let fleet: Fleet;
  let worker: Process;
  let operator: Process;

  beforeEach(() => {
    fleet = new Fleet();
    worker = fleet.start('worker');
    operator = fleet.start('operator');
  });

  const listKeys = async (options = {}) => (await operator.locks.jobs(options)).map(({ key }) => key);

  test('shows the last run, and the growing delay of a job that no process schedules', async () => {
    await worker.locks.job('report', MINUTE, { method: 'Reports.send' }).ring(() => undefined);
    await fleet.clock.advance(0);
    await fleet.finish(worker.locks.close());
    await fleet.clock.advance(100_000);
    expect(await operator.locks.jobs()).toMatchObject([
      { key: 'report', method: 'Reports.send', lastRun: { outcome: 'done' }, overdueMs: 40_000, error: undefined },
    ]);
  });

  test('a process whose jobs are already listed writes nothing', async () => {
    worker.locks.job('report', MINUTE);
    await fleet.clock.advance(0);
    operator.locks.job('report', MINUTE);
    await fleet.clock.advance(0);
    expect([worker.backend.count('replaceMark'), operator.backend.count('replaceMark')]).toEqual([1, 0]);
  });

  test('processes that register concurrently lose no job, even across many pages', async () => {
    Object.assign(fleet.real.marks, { maxLength: 1_000 });
    const keys = Array.from({ length: 300 }, (_, index) => `tenant:${String(index).padStart(3, '0')}`);
    const workers = [worker, fleet.start('b'), fleet.start('c')];
    for (const [index, key] of keys.entries()) workers[index % 3]?.locks.job(key, MINUTE);
    await fleet.clock.advance(0);
    expect(await listKeys()).toEqual(keys);
    expect(await listKeys({ prefix: 'tenant:29' })).toHaveLength(10);
    expect([await operator.locks.forgetJob('tenant:150'), await operator.locks.forgetJob('tenant:150')]).toEqual([
      true,
      false,
    ]);
    expect(await listKeys()).toEqual(keys.toSpliced(150, 1));
  });

  test('a failed registration is logged and retried', async () => {
    worker.backend.next.replaceMark = [fails(new Error('down'))];
    worker.locks.job('report', MINUTE);
    await fleet.clock.advance(0);
    expect([await listKeys(), worker.logs]).toEqual([[], [expect.stringContaining('could not add its jobs')]]);
    await fleet.clock.advance(60_000);
    expect(await listKeys()).toEqual(['report']);
  });

  test.each([1_000, HOUR - 1_000, 3 * HOUR])(
    'lists a daily job again within an hour if the backend loses the catalogue after %i ms',
    async (delayMs) => {
      worker.locks.job('report', every(86_400_000), { method: 'Reports.send' });
      await fleet.clock.advance(delayMs);
      const key = getCatalogueKey(0);
      await fleet.real.marks.replace(key, (await fleet.real.marks.read(key)).text, 'gone', 0);
      expect(await listKeys()).toEqual([]);
      await fleet.clock.advance(HOUR);
      expect(await operator.locks.jobs()).toMatchObject([{ key: 'report', method: 'Reports.send' }]);
    },
  );

  test('a listed job can be paused although the backend has lost its record', async () => {
    const job = worker.locks.job('report', MINUTE);
    await fleet.clock.advance(0);
    expect(await operator.locks.pauseJob('report', { reason: 'Data loss' })).toBe(true);
    await fleet.clock.advance(60_000);

    let hasRun = false;
    await fleet.finish(job.ring(() => void (hasRun = true)));
    expect(hasRun).toBe(false);
  });

  test('a job whose timer is stopped stays forgotten, until the timer starts again', async () => {
    let isStopped = true;
    worker.locks.job('report', MINUTE).setTimerCheck(() => isStopped);
    await fleet.clock.advance(0);
    expect(await operator.locks.forgetJob('report')).toBe(true);
    await fleet.clock.advance(2 * HOUR);
    expect(await listKeys()).toEqual([]);

    isStopped = false;
    await fleet.clock.advance(HOUR);
    expect(await listKeys()).toEqual(['report']);
  });

  test('a process whose jobs have stopped sends no requests, and does not undo forgetJob()', async () => {
    const jobs = ['a', 'b'].map((key) => worker.locks.job(key, MINUTE));
    await fleet.clock.advance(0);
    jobs[0]?.remove();
    await operator.locks.forgetJob('a');
    await fleet.clock.advance(2 * HOUR);
    expect(await listKeys()).toEqual(['b']);

    jobs[1]?.stop();
    const requests = worker.backend.calls.length;
    await fleet.clock.advance(2 * HOUR);
    expect([worker.backend.calls.length, fleet.clock.pendingTimers]).toEqual([requests, 0]);
  });

  test('a slow check does not add a job that was stopped and forgotten meanwhile', async () => {
    const job = worker.locks.job('report', MINUTE);
    // The first poll for pauses also checks the catalogue.
    await fleet.clock.advance(5_000);
    worker.backend.next.readMark = [delayRequest(1_000)];
    await fleet.clock.advance(HOUR + 500);
    job.remove();
    await operator.locks.forgetJob('report');
    await fleet.clock.advance(1_000);
    expect([worker.backend.next.readMark, await listKeys()]).toEqual([[], []]);
  });

  test('lists a new job at once, also if it replaces one that was removed and forgotten', async () => {
    worker.locks.job('report', MINUTE).remove();
    await fleet.clock.advance(1_000);
    await operator.locks.forgetJob('report');
    worker.locks.job('report', MINUTE);
    await fleet.clock.advance(0);
    expect(await listKeys()).toEqual(['report']);
  });

  test('an invalid job record does not hide the other jobs', async () => {
    for (const key of ['a', 'b']) worker.locks.job(key, MINUTE);
    await fleet.clock.advance(0);
    await fleet.real.marks.replace('a', undefined, 'oops');
    expect(await operator.locks.jobs()).toMatchObject([
      { error: expect.stringContaining('invalid') },
      { error: undefined },
    ]);
  });

  test('a page of an unknown format is reported, and never overwritten', async () => {
    await fleet.real.marks.replace(getCatalogueKey(0), undefined, '{"v":2}');
    worker.locks.job('report', MINUTE);
    await fleet.clock.advance(0);
    await expect(operator.locks.jobs()).rejects.toThrow('newer release');
    expect((await fleet.real.marks.read(getCatalogueKey(0))).text).toBe('{"v":2}');
  });
});
