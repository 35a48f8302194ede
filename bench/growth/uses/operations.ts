import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { MeterProvider } from '@opentelemetry/sdk-metrics';
import type { Locker } from 'nestjs-locked';
import { LockDashboardModule } from 'nestjs-locked/dashboard';
import { instrumentLocks } from 'nestjs-locked/opentelemetry';
import { registerLockMetrics } from 'nestjs-locked/prom-client';
import { redis } from 'nestjs-locked/redis';
import { Registry } from 'prom-client';
import { fetchText, noWork, waitUntil } from '../tools.js';
import { type Trial, use, type Use, type Uses } from '../trial.js';
import { runJobs } from './jobs.js';

const CLI = fileURLToPath(new URL('cli/main.js', import.meta.resolve('nestjs-locked')));
const PRINT_CPU = "data:text/javascript,process.on('exit', () => console.error(JSON.stringify(process.cpuUsage())))";

/** Measures the whole process of a command, on the Redis server and in the namespace of {@link createRedisLocker}. */
async function measureCommand(trial: Trial, command: string): Promise<void> {
  const env = { ...process.env, LOCK_URL: trial.servers.redisUrl, LOCK_NAMESPACE: getNamespace(trial) };
  const { stderr } = await promisify(execFile)(process.execPath, ['--import', PRINT_CPU, CLI, command], { env });
  const { user, system } = JSON.parse(stderr.trim().split('\n').at(-1) ?? '') as NodeJS.CpuUsage;
  trial.addCpu((user + system) / 1000);
}

function createRedisLocker(trial: Trial): Locker {
  return trial.createLocker({ namespace: getNamespace(trial) }, redis({ url: trial.servers.redisUrl }));
}

function getNamespace({ key }: Trial): string {
  return key.replace(':', '-');
}

function withHeldKeys(size: number, run: (trial: Trial, locker: Locker) => Promise<unknown>): Use {
  return use(size, async (trial) => {
    const locker = trial.createLocker();
    await Promise.all(trial.keys.map((key) => locker.acquire(key)));
    await run(trial, locker);
  });
}

export const OPERATION_USES: Uses = {
  '`list()` with n held keys': withHeldKeys(500, (t, locker) => t.measure(() => locker.list({ limit: 10_000 }))),
  '`list()` with a chain of n waiting holders': use(100, async (t) => {
    const locker = t.createLocker();
    const last = await locker.acquire(t.key);
    const calls = t.keys.map((key, id) => locker.using(key, () => locker.using(t.keys[id + 1] ?? t.key, noWork)));
    await waitUntil(() => locker.counts().waiting === t.n);
    await t.measure(() => locker.list({ limit: 10_000 }));
    await Promise.all([last.release(), ...calls]);
  }),
  '`inspect()` with n held keys': withHeldKeys(500, (t, locker) => t.measure(() => locker.inspect(`${t.key}:0`))),
  '`revoke()` with n held keys': withHeldKeys(500, async (t, locker) => {
    const { token } = await locker.acquire(t.key);
    await t.measure(() => locker.revoke(t.key, { token, reason: 'Benchmark' }));
  }),
  'the state of the dashboard with n held keys and n jobs': use(50, async (t) => {
    const dashboard = LockDashboardModule.forRoot({ guards: [{ canActivate: () => true }] });
    const { url, locks } = await t.listen({ imports: [dashboard] });
    const leases = await Promise.all(t.keys.map((key) => locks.acquire(`${key}:held`)));
    for (const key of t.keys) locks.scheduleJob(key, { every: '1d', maxHold: '1m' }, noWork);
    await locks.jobs();
    await t.measure(() => fetchText(`${url}/locks/api/state`));
    await Promise.all(leases.map((lease) => lease.release()));
  }),
  'n calls with Prometheus metrics': use(300, (t) => {
    const locker = t.createLocker();
    const metrics = registerLockMetrics(locker, { registry: new Registry() });
    t.defer(() => metrics.close());
    return t.inTurn((key) => locker.using(key, noWork));
  }),
  'a scrape of n labels': use(50, async (t) => {
    const [locker, registry] = [t.createLocker(), new Registry()];
    const metrics = registerLockMetrics(locker, { registry, maxLabels: t.n });
    t.defer(() => metrics.close());
    await t.inTurn((label) => locker.using(t.key, { label }, noWork));
    await t.measure(() => registry.metrics());
  }),
  'n calls with OpenTelemetry': use(300, (t) => {
    const locker = t.createLocker();
    const instrumentation = instrumentLocks(locker, { meterProvider: new MeterProvider() });
    t.defer(() => instrumentation.close());
    return t.inTurn((key) => locker.using(key, noWork));
  }),
  'the command `list` with n held keys': use(25, async (t) => {
    const [holder, observer] = [createRedisLocker(t), createRedisLocker(t)];
    await Promise.all(t.ids.map((id) => holder.acquire(String(id))));
    await waitUntil(async () => (await observer.list()).locks.length > 0);
    await measureCommand(t, 'list');
  }),
  'the command `jobs` with n jobs': use(50, async (t) => {
    const locker = createRedisLocker(t);
    await runJobs(t, locker);
    await locker.jobs();
    await measureCommand(t, 'jobs');
  }),
};
