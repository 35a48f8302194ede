import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { Registry } from 'prom-client';
import { registerLockMetrics } from 'nestjs-locked/prom-client';
import { every } from '../../../lib/core/recipes/jobs/schedule/schedule.js';
import { JOB_REVISION_KEY } from '../../../lib/core/operations/record-keys.js';
import { allowWarnings } from '../../support/allow-warnings.js';
import { FakeCache } from '../../support/core/fake-cache.js';
import { blackhole, fails } from '../../support/core/faulty-backend.js';
import { failure, Fixture, gate, LEASE, listenForWarnings } from '../../support/core/fixture.js';
import { type Exporter, EXPORTERS } from '../../support/metric-exporters.js';

allowWarnings(/^NESTJS_LOCKED_METRICS .* their limit of 2 labels/);

describe.each(EXPORTERS)('metrics with %s', (_name, createExporter) => {
  let fixture: Fixture;
  let exporter: Exporter;
  const label = 'order:<id>';

  beforeEach(() => {
    fixture = new Fixture({ name: 'ledger' });
    exporter = createExporter();
  });

  async function advance(ms: number): Promise<void> {
    await fixture.settle();
    await fixture.clock.advance(ms);
    await fixture.settle();
  }

  test('reports waits, holds and the current state of a contended key', async () => {
    exporter.attach(fixture.locker, { buckets: [1, 4] });
    const first = await fixture.locker.acquire('order:1', { label });
    const second = fixture.locker.using('order:1', { label }, () => 1);
    await advance(2_000);
    const third = await fixture.locker.acquire('order:2', { label });
    await advance(1_000);
    const labels = { backend: 'ledger', lock: label, role: 'call' };
    const during = await exporter.scrape();
    const gauges = ['held', 'waiting', 'oldest_hold_seconds'];
    expect(gauges.map((name) => during.values(name, labels))).toEqual([[2], [1], [3]]);
    await Promise.all([first.release(), second, third.release()]);
    const after = await exporter.scrape();
    expect(gauges.map((name) => after.values(name, labels))).toEqual([[0], [0], [0]]);
    expect(after.values('calls_total', labels)).toEqual([3]);
    expect(after.values('wait_duration_seconds_sum', labels)).toEqual([3]);
    expect(after.values('hold_duration_seconds_sum', labels)).toEqual([4]);
    expect([1, 4].map((le) => after.values('hold_duration_seconds_bucket', { le }))).toEqual([[2], [3]]);
  });

  test('counts a call on several keys once, and records no hold if it times out', async () => {
    exporter.attach(fixture.locker);
    await fixture.locker.using(['a', 'b'], () => fixture.locker.using('a', { label: 'inner' }, () => 1));
    await fixture.createLocker().acquire('b');
    const call = failure(fixture.locker.using(['a', 'b'], { wait: '1s' }, () => 1));
    await advance(1_000);
    await call;
    const scrape = await exporter.scrape();
    expect(scrape.values('calls_total', { lock: '(unlabelled)' })).toEqual([2]);
    expect(scrape.values('refused_total', { lock: '(unlabelled)', code: 'LOCK_TIMEOUT' })).toEqual([1]);
    expect(scrape.values('hold_duration_seconds_count').filter(Boolean)).toEqual([1]);
  });

  test('counts a lost lease as a hold while its callback still hangs, and not again afterwards', async () => {
    exporter.attach(fixture.locker);
    const hang = gate();
    const call = failure(fixture.locker.using('a', () => hang.opened));
    fixture.backend.always.renew = blackhole;
    await advance(LEASE.ms);
    const read = async () => {
      const scrape = await exporter.scrape();
      return [scrape.values('lost_total', { reason: 'expired' }), scrape.values('hold_duration_seconds_sum')];
    };
    expect(await read()).toEqual([[1], [LEASE.safe / 1000]]);
    hang.open();
    await call;
    expect(await read()).toEqual([[1], [LEASE.safe / 1000]]);
  });

  test('counts a loss that only the release reveals', async () => {
    exporter.attach(fixture.locker);
    fixture.backend.next.release = [() => Promise.resolve(false as never)];
    await failure(fixture.locker.using('a', () => 1));
    expect((await exporter.scrape()).values('lost_total', { reason: 'taken' })).toEqual([1]);
  });

  test('reports leadership, and leaves leaders out of the other gauges and the refusals', async () => {
    exporter.attach(fixture.locker);
    const other = await fixture.createLocker().acquire('feed');
    const election = fixture.locker.lead('feed', { label: 'feed' }, ({ signal }) => once(signal, 'abort'));
    const standby = fixture.locker.lead('feed', { label: 'standby' }, () => 1);
    await advance(1_000);
    const waiting = await exporter.scrape();
    expect([waiting.values('leader', { lock: 'feed' }), waiting.values('waiting')]).toEqual([[0], []]);
    await other.release();
    await advance(1_000);
    const leading = await exporter.scrape();
    expect([leading.values('leader', { lock: 'feed' }), leading.values('oldest_hold_seconds')]).toEqual([[1], []]);
    fixture.locker.stepDown();
    await Promise.all([election, standby]);
    const after = await exporter.scrape();
    expect([after.values('leader'), after.values('hold_duration_seconds_count')]).toEqual([[0, 0], []]);
    expect(after.values('refused_total').filter(Boolean)).toEqual([]);
  });

  test('reports how late a job is, and reads the backend at most every 10 s', async () => {
    exporter.attach(fixture.locker);
    const job = fixture.locker.job('settle', every(60_000), { label: 'settle' });
    await job.ring(() => 1);
    expect((await exporter.scrape()).values('job_overdue_seconds', { lock: 'settle' })).toEqual([0]);
    await advance(150_000);
    const { overdueMs } = await fixture.locker.jobStatus('settle');
    expect(overdueMs).toBeGreaterThan(60_000);
    const requests = fixture.backend.calls.length;
    await Promise.all([exporter.scrape(), exporter.scrape()]);
    await advance(9_999);
    expect((await exporter.scrape()).values('job_overdue_seconds')).toEqual([overdueMs / 1000]);
    // The job's record and its facts are separate marks.
    const calls = fixture.backend.calls.slice(requests).filter(({ key }) => key !== JOB_REVISION_KEY);
    expect(calls.map(({ operation }) => operation)).toEqual(['ping', 'readMark', 'readMark']);
  });

  test('counts the runs of a job by their outcome', async () => {
    exporter.attach(fixture.locker);
    const job = fixture.locker.job('settle', every(60_000), { label: 'settle' });
    const fail = () => Promise.reject(new Error('The bank is down.'));
    await job.ring(() => 1);
    await advance(60_000);
    await failure(job.ring(fail));
    await failure(job.runNow(fail));
    await job.runNow(() => 1);
    await job.runNow(() => 1);
    // Neither a tick that is already settled nor `once()` is a run of a job.
    await job.ring(() => 1);
    await fixture.locker.once('seed', { label: 'settle' }, () => 1);

    const scrape = await exporter.scrape();
    const count = (outcome: string) => scrape.values('job_runs_total', { backend: 'ledger', lock: 'settle', outcome });
    expect(['done', 'failed', 'givenUp'].map(count)).toEqual([[3], [2], [0]]);
  });

  test('reports the last success of a job that an earlier process ran, also after a failure', async () => {
    const earlier = fixture.createLocker();
    await earlier.job('settle', every(60_000)).ring(() => 1);
    const { lastSuccess } = await earlier.jobStatus('settle');
    await earlier.close();
    await advance(60_000);

    const instrumentation = exporter.attach(fixture.locker);
    const job = fixture.locker.job('settle', every(60_000), { label: 'settle' });
    fixture.locker.job('never', every(60_000), { label: 'never' });
    await failure(job.ring(() => Promise.reject(new Error('The bank is down.'))));
    const read = async () => (await exporter.scrape()).values('job_last_success_timestamp_seconds');
    expect(await read()).toEqual([Number(lastSuccess) / 1000]);

    // A final 0 would say that the job has not succeeded since 1970.
    instrumentation.close();
    expect(await read()).not.toContain(0);
  });

  test('follows the successes of other processes, and reports the oldest of the jobs that share a label', async () => {
    exporter.attach(fixture.locker);
    const other = fixture.createLocker();
    const succeed = async (key: string) => {
      await other.job(key, every(60_000)).runNow(() => 1);
      await advance(10_000);
      return Number((await other.jobStatus(key)).lastSuccess) / 1000;
    };
    const read = async () => (await exporter.scrape()).values('job_last_success_timestamp_seconds', { lock: 'report' });
    for (const key of ['a', 'b']) fixture.locker.job(key, every(60_000), { label: 'report' });

    const [first, second] = [await succeed('a'), await succeed('b')];
    expect(await read()).toEqual([first]);
    await succeed('a');
    expect(await read()).toEqual([second]);
  });

  test('does not report a job as overdue while it is paused, or for the time of its pause', async () => {
    exporter.attach(fixture.locker);
    await fixture.locker.job('settle', every(60_000)).ring(() => 1);
    const operator = fixture.createLocker();
    const read = async () => (await exporter.scrape()).values('job_overdue_seconds');

    await operator.pauseJob('settle', { reason: 'The bank is down' });
    await advance(3_600_000);
    expect(await read()).toEqual([0]);
    await operator.resumeJob('settle');
    await advance(10_000);
    expect(await read()).toEqual([10]);
  });

  test('starts the series that the alerts need at zero, and adds the others when they occur', async () => {
    exporter.attach(fixture.locker, { knownLabels: [label] });
    const unused = (await exporter.scrape()).samples.filter(({ labels }) => labels['lock'] === label);
    expect(unused.map(({ name, labels, value }) => [name, labels['code'] ?? labels['reason'], value])).toEqual([
      ['calls_total', undefined, 0],
      ['refused_total', 'LOCK_TIMEOUT', 0],
      ['lost_total', 'expired', 0],
      ['lost_total', 'taken', 0],
      ['lost_total', 'session', 0],
      ['held', undefined, 0],
      ['waiting', undefined, 0],
      ['oldest_hold_seconds', undefined, 0],
    ]);

    await fixture.createLocker().acquire('order:1');
    await failure(fixture.locker.using('order:1', { label, wait: 0 }, () => 1));
    const used = await exporter.scrape();
    expect(used.values('refused_total', { code: 'LOCK_BUSY' })).toEqual([1]);
    expect(used.values('wait_duration_seconds_count')).toEqual([1]);
  });

  test('reads many jobs in turns', async () => {
    exporter.attach(fixture.locker, { maxLabels: 200 });
    for (let i = 0; i < 150; i++) fixture.locker.job(`job:${i}`, every(60_000), { label: `job ${i}` });
    expect((await exporter.scrape()).values('job_overdue_seconds')).toHaveLength(100);
    await advance(10_000);
    expect((await exporter.scrape()).values('job_overdue_seconds')).toHaveLength(150);
  });

  test('answers a scrape while the backend hangs or fails, and reports that it is down', async () => {
    exporter.attach(fixture.locker, { knownLabels: [label] });
    await fixture.locker.job('settle', every(60_000)).ring(() => 1);
    expect((await exporter.scrape()).values('backend_up', { backend: 'ledger' })).toEqual([1]);
    await advance(10_000);
    // The clock stands still, so this ping does not even time out.
    fixture.backend.always.ping = blackhole;
    expect((await exporter.scrape()).values('held', { lock: label })).toEqual([0]);
    await advance(2_000);
    expect((await exporter.scrape()).values('backend_up')).toEqual([0]);
    fixture.backend.always.ping = fails(new Error('down'));
    await advance(10_000);
    const scrape = await exporter.scrape();
    expect([scrape.values('backend_up'), scrape.values('job_overdue_seconds')]).toEqual([[0], [0]]);
    expect(fixture.backend.count('ping')).toBe(3);
  });

  test('records no hold for a job that another process has run', async () => {
    exporter.attach(fixture.locker);
    const work = gate();
    const other = fixture
      .createLocker()
      .job('settle', every(3_600_000))
      .ring(() => work.opened);
    await fixture.settle();
    const own = fixture.locker.job('settle', every(3_600_000)).ring(() => 1);
    await fixture.settle();
    work.open();
    await advance(1_000);
    await Promise.all([other, own]);
    const scrape = await exporter.scrape();
    expect(scrape.values('calls_total', { role: 'job' })).toEqual([1]);
    expect(scrape.values('hold_duration_seconds_count').filter(Boolean)).toEqual([]);
  });

  test('never uses a key as a label', async () => {
    exporter.attach(fixture.locker);
    const { locker } = fixture;
    await locker.acquire('secret:1');
    await locker.once('secret:2', () => 1);
    await locker.refresh(new FakeCache(fixture.clock), 'secret:3', { fresh: '1m' }, () => 1);
    await locker.job('secret:4', every(60_000)).ring(() => 1);
    void locker.lead('secret:5', ({ signal }) => once(signal, 'abort'));
    await fixture.settle();
    const scrape = await exporter.scrape();
    for (const role of ['call', 'once', 'cache', 'job', 'leader'])
      expect(scrape.values('calls_total', { lock: '(unlabelled)', role })).toEqual([1]);
    expect(JSON.stringify(scrape)).not.toContain('secret');
  });

  test('reports labels beyond maxLabels as (other), and warns once', async () => {
    const warnings = listenForWarnings();
    exporter.attach(fixture.locker, { maxLabels: 2, knownLabels: [label] });
    for (const own of ['1', '2', '3', '4', '1', label]) await fixture.locker.using('a', { label: own }, () => 1);
    await fixture.settle();
    warnings.stop();
    const { samples } = await exporter.scrape();
    const calls = samples.filter(({ name }) => name === 'calls_total');
    const counts = Object.fromEntries(calls.map(({ labels, value }) => [String(labels['lock']), value]));
    expect(counts).toEqual({ '1': 2, '2': 1, '(other)': 2, [label]: 1 });
    expect(warnings.seen).toEqual(['LockWarning']);
  });

  test('reports no lease, waiter or leader in the first scrape after close()', async () => {
    const instrumentation = exporter.attach(fixture.locker);
    const lease = await fixture.locker.acquire('a');
    const waiter = fixture.locker.using('a', () => 1);
    void fixture.locker.lead('feed', ({ signal }) => once(signal, 'abort'));
    await advance(1_000);
    const read = async () => {
      const scrape = await exporter.scrape();
      return ['held', 'waiting', 'oldest_hold_seconds', 'leader'].filter((name) => scrape.values(name).some(Boolean));
    };
    expect(await read()).toHaveLength(4);

    instrumentation.close();
    expect(await read()).toEqual([]);
    await Promise.all([lease.release(), waiter]);
  });

  test('stops counting and reading the backend after close()', async () => {
    exporter.attach(fixture.locker).close();
    await fixture.locker.using('a', () => 1);
    expect((await exporter.scrape()).samples).toEqual([]);
    expect(fixture.backend.count('ping')).toBe(0);
  });

  test.each([{ buckets: [2, 1] }, { buckets: [] }, { maxLabels: -1 }, { knownLabels: 'a' }, { bucket: [1] }])(
    'rejects the options %j',
    (options) => {
      expect(() => exporter.attach(fixture.locker, options as never)).toThrow(Object.keys(options)[0]);
    },
  );
});

describe('a prom-client registry', () => {
  test('rejects a second registration until the first Locker has closed', async () => {
    const [registry, { locker }, other] = [new Registry(), new Fixture(), new Fixture().locker];
    registerLockMetrics(locker, { registry });
    expect(() => registerLockMetrics(other, { registry })).toThrow('its own `registry` or `prefix`');
    registerLockMetrics(other, { registry, prefix: 'admin_' }).close();
    await locker.close();
    expect(registry.getMetricsAsArray()).toEqual([]);
  });

  test('escapes a known label', async () => {
    const registry = new Registry();
    registerLockMetrics(new Fixture().locker, { registry, knownLabels: ['a"\n'] });
    expect(await registry.metrics()).toContain(
      'nestjs_locked_calls_total{backend="default",lock="a\\"\\n",role="call"} 0\n',
    );
  });

  test('has exactly the metrics that the reference lists', () => {
    const registry = new Registry();
    registerLockMetrics(new Fixture().locker, { registry });
    const rows = readFileSync('docs/reference/metrics.md', 'utf8').matchAll(
      /^\| `(\w+)` +\| `[\w.]+` +\| (counter|gauge|histogram) /gm,
    );
    expect([...rows].map(([, name, type]) => ({ name: `nestjs_locked_${name}`, type }))).toEqual(
      registry.getMetricsAsArray().map(({ name, type }) => ({ name, type })),
    );
  });

  test('rejects a value that is not a Locker', () => {
    expect(() => registerLockMetrics({} as never, { registry: new Registry() })).toThrow('must be a Locker');
  });
});
