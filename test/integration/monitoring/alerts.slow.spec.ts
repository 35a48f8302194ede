import { readFileSync } from 'node:fs';
import { Injectable } from '@nestjs/common';
import { Cron, ScheduleModule } from '@nestjs/schedule';
import { PrometheusExporter, PrometheusSerializer } from '@opentelemetry/exporter-prometheus';
import { MeterProvider } from '@opentelemetry/sdk-metrics';
import { Registry } from 'prom-client';
import { Leader, type Lease, Locked } from 'nestjs-locked';
import { LockOpenTelemetryModule } from 'nestjs-locked/opentelemetry';
import { LockPrometheusModule } from 'nestjs-locked/prom-client';
import { boot } from '../../support/nest/application.js';

@Injectable()
class Tasks {
  @Locked('order')
  async pay(): Promise<void> {}

  @Cron('0 0 1 1 *')
  @Locked('daily-report', { once: 'tick' })
  async report(): Promise<void> {}

  @Leader('feed')
  async follow({ signal }: Lease): Promise<void> {
    await new Promise((resolve) => signal.addEventListener('abort', resolve));
  }
}

function createPromClient() {
  const registry = new Registry();
  return { module: LockPrometheusModule.forRoot({ registry }), scrape: () => registry.metrics() };
}

function createOpenTelemetry() {
  const exporter = new PrometheusExporter({ preventServerStart: true });
  return {
    module: LockOpenTelemetryModule.forRoot({ meterProvider: new MeterProvider({ readers: [exporter] }) }),
    scrape: async () => new PrometheusSerializer().serialize((await exporter.collect()).resourceMetrics),
  };
}

it.each([
  ['prom-client', createPromClient],
  ["OpenTelemetry's Prometheus exporter", createOpenTelemetry],
])("%s exports a series for each of the manual's alerts", async (_name, createExporter) => {
  const section =
    /^## Alerts worth setting\n(.*?)^## /ms.exec(readFileSync('docs/operations/monitoring.md', 'utf8'))?.[1] ?? '';
  // A plain name, or the regular expression of a `__name__` matcher.
  const names = section
    .split('\n')
    .filter((line) => line.startsWith('|'))
    .flatMap((row) => row.match(/nestjs_locked_\w+(\(\w+\)\?)?/g) ?? []);
  expect(names.length).toBeGreaterThanOrEqual(7);

  const { module, scrape } = createExporter();
  const app = await boot({ imports: [module, ScheduleModule.forRoot()], providers: [Tasks] });
  const text = await scrape();
  await app.close();
  expect(names.filter((name) => !new RegExp(`^${name}\\{`, 'm').test(text))).toEqual([]);
});
