import { setTimeout as sleep } from 'node:timers/promises';
import { NestFactory } from '@nestjs/core';
import { LockModule, LockService } from 'nestjs-locked';
import type { Metrics } from '../support/benchmark.js';
import { keyName } from '../support/pairs.js';
import { openBackend, type Target } from './open-backend.js';

export interface ManyJobs {
  readonly jobs: number;
  /** The time between the startup and the tick. */
  readonly leadMs: number;
}

const PROBE_INTERVAL_MS = 200;
const MAX_LATE_MS = 60_000;
/** Time for a repeated run to show. */
const SETTLE_MS = 2_000;

/** Schedules all jobs for the same second, and makes other calls until each job has run. */
export async function scheduleJobs({ jobs, leadMs, ...target }: Target & ManyJobs): Promise<Metrics> {
  const module = LockModule.forRoot({ backend: await openBackend(target) });
  const app = await NestFactory.createApplicationContext(module, { logger: false });
  const locks = app.get(LockService);
  await locks.jobStatus('warm-up');
  const warnings: string[] = [];
  process.removeAllListeners('warning').on('warning', ({ message }) => warnings.push(message));

  const tick = new Date(Math.ceil((Date.now() + leadMs) / 1000) * 1000);
  const cron = `${[tick.getUTCSeconds(), tick.getUTCMinutes(), tick.getUTCHours()].join(' ')} * * *`;
  const runs = Array.from({ length: jobs }, () => 0);
  let lastStart = NaN;
  for (const i of runs.keys()) {
    locks.scheduleJob(`${target.prefix}job ${String(i)}`, { cron, timeZone: 'UTC' }, () => {
      runs[i] = (runs[i] ?? 0) + 1;
      lastStart = Date.now();
    });
  }

  const probes: Promise<number>[] = [];
  const isOver = (): boolean => !runs.includes(0) && Date.now() > lastStart + SETTLE_MS;
  while (!isOver() && Date.now() < Number(tick) + MAX_LATE_MS) {
    probes.push(...listOtherCalls(locks, target.prefix + keyName(probes.length)).map(time));
    await sleep(PROBE_INTERVAL_MS);
  }
  const times = await Promise.all(probes);
  await app.close();
  for (const warning of [...new Set(warnings)].slice(0, 3)) console.error(`  A warning: ${warning}`);
  return {
    'last start s': (lastStart - Number(tick)) / 1000,
    'not run once': runs.filter((count) => count !== 1).length,
    warnings: warnings.length,
    'other calls': times.length,
    failed: times.filter(Number.isNaN).length,
    'slowest ms': Math.max(...times.filter(Number.isFinite)),
  };
}

function listOtherCalls(locks: LockService, key: string): (() => Promise<unknown>)[] {
  return [
    () => locks.using(key, { wait: '1s' }, () => undefined),
    () => locks.once(`once ${key}`, () => undefined),
    () => locks.jobStatus(key),
    () => locks.ping(),
  ];
}

/** @returns the duration in ms, or NaN if the call has failed */
function time(call: () => Promise<unknown>): Promise<number> {
  const start = performance.now();
  return call().then(
    () => performance.now() - start,
    () => NaN,
  );
}
