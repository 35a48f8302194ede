// The Prometheus metrics in a registry of `@prometheus-io/client`.
import { match } from 'node:assert/strict';
import { Registry } from '@prometheus-io/client';
import { Locker } from 'nestjs-locked/core';
import { memory } from 'nestjs-locked/memory';
import { type LockPrometheusOptions, type PrometheusRegistry, registerLockMetrics } from 'nestjs-locked/prom-client';

export async function useMonitoring(): Promise<void> {
  const locks = new Locker(memory({ singleProcess: true }));
  const registry = new Registry();
  const options: LockPrometheusOptions<PrometheusRegistry> = { registry };
  const instrumentation = registerLockMetrics(locks, options);

  await locks.using('order:7', { label: 'order:<id>' }, () => undefined);
  match(await registry.metrics(), /^nestjs_locked_calls_total\{.*lock="order:<id>".*\} 1$/m);
  instrumentation.close();
  await locks.close();
}
