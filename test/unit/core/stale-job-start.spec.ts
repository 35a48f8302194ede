import { every, type Locker } from '../../../lib/core/index.js';
import { parseJobRecord } from '../../../lib/core/recipes/jobs/records/job-record.js';
import { captureWarnings } from '../../support/capture-warnings.js';
import { delayRequest, fails, pause } from '../../support/core/faulty-backend.js';
import { Fixture, watch } from '../../support/core/fixture.js';

const MINUTE = 60_000;
const OPTIONS = { lease: '1s' } as const;

describe('a process that loses its lease while it reads the job record', () => {
  const warnings = captureWarnings();
  let fixture: Fixture;
  let runs: string[];

  beforeEach(async () => {
    fixture = new Fixture({ heartbeat: false });
    runs = [];
    await fixture.clock.advance(MINUTE);
  });

  const work = (name: string) => async (): Promise<void> => {
    runs.push(name);
    await pause(fixture.clock, 5_000);
  };
  const ring = (locker: Locker, name: string) => watch(locker.job('job', every(MINUTE), OPTIONS).ring(work(name)));
  const startOther = (): Locker => fixture.createLocker({ heartbeat: false });
  const readRecord = async () => parseJobRecord('job', (await fixture.real.marks.read('job')).text);
  const countWrites = (): number =>
    fixture.backend.calls.filter(({ operation, key }) => operation === 'replaceMark' && key === 'job').length;

  /** Lets the first lease of `fixture.locker` expire during the read that follows `earlierReads` others. */
  function expireDuringRead(earlierReads: number): void {
    const { always, next } = fixture.backend;
    next.readMark = [...Array<undefined>(earlierReads), delayRequest(2_000)];
    always.renew = fails(new Error('connection lost'));
    fixture.clock.setTimer(() => delete always.renew, 1_500);
  }

  it.each([
    ['does not overwrite the start of the next holder', 0],
    ['does not give up the tick during the last attempt of the next holder', 2],
  ])('%s', async (_title, attempt) => {
    const now = new Date(fixture.clock.wall());
    const run = { id: 'crashed', tick: now, since: now, attempt };
    await fixture.real.marks.replace('job', undefined, JSON.stringify({ run }));

    expireDuringRead(1);
    const stale = ring(fixture.locker, 'stale');
    await fixture.settle();
    const holder = ring(startOther(), 'holder');
    await fixture.clock.advance(20_000);

    expect(runs).toEqual(['holder']);
    expect([stale, holder, warnings]).toEqual([{ state: 'done' }, { state: 'done' }, []]);
    expect((await readRecord()).last?.outcome).toBe('done');
  });

  it('runs the tick under its next lease if no other process does', async () => {
    expireDuringRead(1);
    const ringing = ring(fixture.locker, 'stale');
    await fixture.clock.advance(20_000);

    expect([runs, ringing.state]).toEqual([['stale'], 'done']);
    expect([fixture.backend.count('acquire'), countWrites()]).toEqual([2, 2]);
  });

  it('fails a forced run without writing the record', async () => {
    expireDuringRead(0);
    const forced = watch(fixture.locker.job('job', every(MINUTE), OPTIONS).runNow(work('stale')));
    await fixture.settle();
    ring(startOther(), 'holder');
    await fixture.clock.advance(20_000);

    expect(forced.error).toMatchObject({ code: 'LOCK_LOST' });
    expect([runs, countWrites()]).toEqual([['holder'], 0]);
  });

  it('lets the next holder complete `once()`', async () => {
    expireDuringRead(1);
    const stale = watch(fixture.locker.once('job', OPTIONS, work('stale')));
    await fixture.settle();
    const holder = watch(startOther().once('job', OPTIONS, work('holder')));
    await fixture.clock.advance(20_000);

    expect(runs).toEqual(['holder']);
    expect([stale, holder]).toEqual([{ state: 'done' }, { state: 'done' }]);
  });
});
