// Pauses of a job that processes of both versions run. They share the memory backend, with a fake clock.
import { MemoryBackend } from '../../../lib/backends/memory/memory.backend.js';
import { getJobFactsKey } from '../../../lib/core/contract/derived-key.js';
import * as present from '../../../lib/core/index.js';
import { JOB_REVISION_KEY } from '../../../lib/core/operations/record-keys.js';
import { FakeClock } from '../../../lib/testing/fakes/fake-clock.js';
import { allowWarnings } from '../../support/allow-warnings.js';
import { FaultyBackend } from '../../support/core/faulty-backend.js';
import { DIRECTIONS, type Version } from './fleet/fleet.js';
import { useReleaseLoader } from './fleet/load-package.js';

// Both versions notice the other copy of the package in this process.
allowWarnings(/^NESTJS_LOCKED_COPIES /);

const HOUR = 3_600_000;
const REASON = { reason: 'A migration' };
const load = useReleaseLoader();

let clock: FakeClock;
let backend: MemoryBackend;
let runs: number;

beforeEach(() => {
  clock = new FakeClock();
  backend = new MemoryBackend(clock);
  runs = 0;
});

const loadCore = async (version: Version) => (version === 'present' ? present : await load('core'));

/** Returns the Locker of a process that does not have the job. */
async function startOperator(version: Version): Promise<present.Locker> {
  const core = await loadCore(version);
  return new core.Locker(backend, { clock, heartbeat: false });
}

async function startProcess(version: Version) {
  const core = await loadCore(version);
  // The wrapper imitates a server, whose data can be lost.
  const locker = new core.Locker(new FaultyBackend(clock, backend), { clock, heartbeat: false });
  const job = locker.job('job', core.every(HOUR));
  await job.catchUp(HOUR, () => runs++);

  const tick = async (): Promise<void> => {
    await clock.advance(HOUR);
    await job.ring(() => runs++);
  };
  return { locker, tick };
}

async function loseData(keys = ['job', getJobFactsKey('job'), JOB_REVISION_KEY]): Promise<void> {
  for (const key of keys) {
    await backend.marks.replace(key, (await backend.marks.read(key)).text, 'gone', 0);
  }
}

describe.each(DIRECTIONS)('a %s process beside a %s operator', (first, second) => {
  it('skips the tick of a pause that the operator has ended with `skip`', async () => {
    const [{ tick }, operator] = [await startProcess(first), await startOperator(second)];
    await operator.pauseJob('job', REASON);
    await tick();
    await operator.resumeJob('job', { skip: true });
    await clock.advance(10_000);
    expect(runs).toBe(0);
    expect(await operator.jobStatus('job')).toMatchObject({ paused: undefined, overdueMs: 0 });

    await tick();
    expect(runs).toBe(1);
  });

  it('does not catch up a tick that was skipped before it started', async () => {
    const [{ locker }, operator] = [await startProcess(first), await startOperator(second)];
    await locker.close();
    await operator.pauseJob('job', REASON);
    await clock.advance(1.5 * HOUR);
    await operator.resumeJob('job', { skip: true });
    await startProcess(first);

    expect(runs).toBe(0);
    expect(await operator.jobStatus('job')).toMatchObject({ overdueMs: 0 });
  });

  it('keeps a pause that the operator has not seen', async () => {
    const [{ locker }, operator] = [await startProcess(first), await startOperator(second)];
    await locker.pauseJob('job', REASON);
    const { paused: earlier } = await operator.jobStatus('job');
    await locker.resumeJob('job');
    await locker.pauseJob('job', REASON);
    const { paused: current } = await operator.jobStatus('job');

    expect(await operator.resumeJob('job', { pause: earlier })).toBe(false);
    expect(await operator.resumeJob('job', { pause: current })).toBe(true);
  });

  it('restores its lost pause by the next tick, until the operator ends it', async () => {
    const [{ locker, tick }, operator] = [await startProcess(first), await startOperator(second)];
    await locker.pauseJob('job', REASON);
    await loseData();
    await tick();
    expect(runs).toBe(0);
    expect(await operator.jobStatus('job')).toMatchObject({ paused: REASON });

    await operator.resumeJob('job');
    await clock.advance(60_000);
    expect(runs).toBe(1);

    await loseData();
    await tick();
    expect(runs).toBe(2);
  });

  it('does not restore a lost pause that the operator has ended meanwhile', async () => {
    const [{ locker, tick }, operator] = [await startProcess(first), await startOperator(second)];
    await locker.pauseJob('job', REASON);
    await loseData([getJobFactsKey('job')]);
    expect(await operator.resumeJob('job')).toBe(false);
    await tick();

    expect(runs).toBe(1);
    expect(await operator.jobStatus('job')).toMatchObject({ paused: undefined });
  });
});
