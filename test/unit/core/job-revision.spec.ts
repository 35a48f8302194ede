// How processes learn of pauses, and what that costs. A wrapper of the memory backend imitates Redis.
import { jest } from '@jest/globals';
import { createServerChangeReporter } from '../../../lib/core/backend/server-changes.js';
import { getJobFactsKey } from '../../../lib/core/contract/derived-key.js';
import { MAX_MARK_LENGTH } from '../../../lib/core/contract/marks.js';
import { every, Locker } from '../../../lib/core/index.js';
import { JOB_REVISION_KEY } from '../../../lib/core/operations/record-keys.js';
import { fails } from '../../support/core/faulty-backend.js';
import { Fixture } from '../../support/core/fixture.js';

const HOUR = 3_600_000;
const POLL_MS = 5_000;
const REASON = { reason: 'The tenant is moving' };
const KEYS = Array.from({ length: 200 }, (_, index) => `tenant ${index}`);

let fixture: Fixture;

beforeEach(() => {
  fixture = new Fixture({ heartbeat: false });
  createServerChangeReporter(fixture.backend);
});

describe('a process with many jobs', () => {
  let operator: Locker;

  beforeEach(async () => {
    operator = fixture.createLocker({ heartbeat: false });
    await Promise.all(KEYS.map((key) => fixture.locker.job(key, every(HOUR)).syncSchedule()));
    await fixture.clock.advance(POLL_MS);
  });

  /** Returns the jobs whose facts the next poll reads. */
  async function poll(): Promise<string[]> {
    const { calls } = fixture.backend;
    calls.length = 0;
    await fixture.clock.advance(POLL_MS);

    const read = new Set(calls.map(({ key }) => key));
    return KEYS.filter((key) => read.has(getJobFactsKey(key)));
  }

  it('reads only the jobs that were paused or resumed since its last poll', async () => {
    await operator.pauseJob('tenant 1', REASON);
    await operator.pauseJob('tenant 2', REASON);
    expect(await poll()).toEqual(['tenant 1', 'tenant 2']);

    await operator.resumeJob('tenant 1');
    expect(await poll()).toEqual(['tenant 1']);
    expect(await poll()).toEqual([]);
  });

  it('learns of more pauses than the revision has room for', async () => {
    for (const key of KEYS) await operator.pauseJob(key, REASON);

    expect(await poll()).toEqual(KEYS);
    expect((await fixture.real.marks.read(JOB_REVISION_KEY)).text?.length).toBeLessThanOrEqual(MAX_MARK_LENGTH);
  });

  it('learns of concurrent pauses, which do not take turns at the revision', async () => {
    const replace = jest.spyOn(fixture.real.marks, 'replace');
    await Promise.all(KEYS.map((key) => operator.pauseJob(key, REASON)));

    expect(replace.mock.calls.filter(([key]) => key === JOB_REVISION_KEY).length).toBeLessThanOrEqual(2 * KEYS.length);
    expect(await poll()).toEqual(KEYS);
  });
});

it('a pause and a resumption that are stored succeed although the revision cannot be changed', async () => {
  const { locker, backend } = fixture;
  await locker.job('settle', every(HOUR)).syncSchedule();
  const down = fails(new Error('CLUSTERDOWN'));
  backend.always.readMark = (apply, clock, call) =>
    call.key === JOB_REVISION_KEY ? down(apply, clock, call) : apply();

  await expect(locker.pauseJob('settle', REASON)).resolves.toBe(true);
  await expect(locker.resumeJob('settle')).resolves.toBe(true);
});

describe('on the memory backend, which tests use with fake timers', () => {
  let locker: Locker;

  beforeEach(async () => {
    locker = new Locker(fixture.real, { clock: fixture.clock, heartbeat: false });
    await locker.job('settle', every(HOUR)).syncSchedule();
    await fixture.clock.advance(POLL_MS);
    await locker.pauseJob('settle', REASON);
    await fixture.clock.advance(POLL_MS);
  });

  it('a process does not keep polling', async () => {
    const read = jest.spyOn(fixture.real.marks, 'read');
    await fixture.clock.advance(HOUR);

    expect(read).not.toHaveBeenCalledWith(JOB_REVISION_KEY);
  });

  it('a job is not overdue after a skip', async () => {
    await fixture.clock.advance(HOUR);
    await locker.resumeJob('settle', { skip: true });
    await fixture.clock.advance(POLL_MS);

    expect((await locker.jobStatus('settle')).overdueMs).toBe(0);
  });
});
