// Metrics, spans, the health check, events and logs, with and without NestJS.
import { deepEqual, equal, match } from 'node:assert/strict';
import { subscribe } from 'node:diagnostics_channel';
import { metrics, trace } from '@opentelemetry/api';
import { MeterProvider } from '@opentelemetry/sdk-metrics';
import { InMemorySpanExporter, SimpleSpanProcessor, TracerProvider } from '@opentelemetry/sdk-trace';
import { Registry as PrometheusIoRegistry } from '@prometheus-io/client';
import { Locker, type LockEvent, LockService, memory } from 'nestjs-locked';
import { instrumentLocks, LockOpenTelemetryModule } from 'nestjs-locked/opentelemetry';
import { LockPrometheusModule, registerLockMetrics } from 'nestjs-locked/prom-client';
import { LockHealthIndicator } from 'nestjs-locked/terminus';
import { Registry } from 'prom-client';
import { MEMORY_URL, poll, startApp } from './support.js';

const LABEL = 'order:<id>';
const exporter = new InMemorySpanExporter();

export async function useMonitoring(): Promise<void> {
  metrics.setGlobalMeterProvider(new MeterProvider());
  trace.setGlobalTracerProvider(new TracerProvider({ spanProcessors: [new SimpleSpanProcessor({ exporter })] }));

  await useModules();
  await useWithoutNest();
  await useEventsAndLogs();
}

async function expectMonitored(
  locks: Locker | LockService,
  registry: { metrics(): Promise<string> },
  health: LockHealthIndicator,
): Promise<void> {
  exporter.reset();
  await locks.using('order:7', { label: LABEL }, () => undefined);

  const text = await registry.metrics();
  match(text, /^nestjs_locked_calls_total\{.*lock="order:<id>".*\} 1$/m);
  match(text, /^nestjs_locked_calls_total\{.*lock="stock:<sku>".*\} 0$/m);
  deepEqual(
    exporter.getFinishedSpans().map(({ name }) => name),
    [`lock wait ${LABEL}`, `lock hold ${LABEL}`],
  );
  equal((await health.pingCheck('locks')).locks.status, 'up');
}

async function useModules(): Promise<void> {
  const registry = new Registry();
  const imports = [
    LockPrometheusModule.forRoot({ registry, knownLabels: ['stock:<sku>'], maxLabels: 10 }),
    LockOpenTelemetryModule.forRoot(),
  ];
  const app = await startApp({ backend: MEMORY_URL }, { imports, providers: [LockHealthIndicator] });
  await expectMonitored(app.get(LockService), registry, app.get(LockHealthIndicator));
  await app.close();
}

async function useWithoutNest(): Promise<void> {
  const locks = new Locker(memory({ singleProcess: true }));
  const registry = new PrometheusIoRegistry();
  registerLockMetrics(locks, { registry, knownLabels: ['stock:<sku>'] });
  instrumentLocks(locks);
  await expectMonitored(locks, registry, new LockHealthIndicator(locks));
  await locks.close();
}

async function useEventsAndLogs(): Promise<void> {
  const channels = new Set<string>();
  for (const name of ['call', 'granted', 'refused', 'released']) {
    subscribe(`nestjs-locked:${name}`, (event) => {
      if ((event as LockEvent).label === 'export') channels.add(name);
    });
  }
  const lines: string[] = [];
  const locks = new Locker(memory({ singleProcess: true }), { logger: { warn: (line) => void lines.push(line) } });

  await locks.using('export', { label: 'export', method: 'Reports.export', warnAfter: '1s' }, async () => {
    equal(await locks.tryAcquire('export', { label: 'export' }), undefined);
    await poll('the warning about a long hold', () => lines.find((line) => line.includes('Reports.export')));
  });
  deepEqual([...channels].sort(), ['call', 'granted', 'refused', 'released']);
  await locks.close();
}
