// Pauses of a job that processes of both versions run. They share the memory backend, with a fake clock.
import { MemoryBackend } from '../../../lib/backends/memory/memory.backend.js';
import { getJobFactsKey } from '../../../lib/core/contract/derived-key.js';
import * as present from '../../../lib/core/index.js';
import { JOB_REVISION_KEY } from '../../../lib/core/operations/record-keys.js';
import { FakeClock } from '../../../lib/testing/fakes/fake-clock.js';
import { allowWarnings } from '../../support/allow-warnings.js';
import { FaultyBackend } from '../../support/core/faulty-backend.js';
import type { Version } from './fleet/fleet.js';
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

async function startProcess(version: Version) {
  const core = version === 'present' ? present : await load('core');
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

async function loseData(): Promise<void> {
  for (const key of ['job', getJobFactsKey('job'), JOB_REVISION_KEY]) {
    await backend.marks.replace(key, (await backend.marks.read(key)).text, 'gone', 0);
  }
}

it('a released process skips the tick of a pause that the present version has ended with `skip`', async () => {
  const released = await startProcess('released');
  const operator = new present.Locker(backend, { clock, heartbeat: false });
  await operator.pauseJob('job', REASON);
  await released.tick();
  await operator.resumeJob('job', { skip: true });
  await clock.advance(10_000);
  expect(runs).toBe(0);

  await released.tick();
  expect(runs).toBe(1);
});

it('a released process obeys a restored pause, and can end it for good', async () => {
  const [released, { locker }] = [await startProcess('released'), await startProcess('present')];
  await locker.pauseJob('job', REASON);
  await loseData();
  await released.tick();
  expect(runs).toBe(0);
  expect(await released.locker.jobStatus('job')).toMatchObject({ paused: REASON, nextDue: expect.any(Date) });

  await released.locker.resumeJob('job');
  await clock.advance(60_000);
  expect(runs).toBe(1);
  expect((await locker.jobStatus('job')).historyLostAt).toBeInstanceOf(Date);

  await loseData();
  await released.tick();
  expect(runs).toBe(2);
});
