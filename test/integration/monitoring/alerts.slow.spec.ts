import { readFileSync } from 'node:fs';
import { Injectable } from '@nestjs/common';
import { Cron, ScheduleModule } from '@nestjs/schedule';
import { PrometheusExporter, PrometheusSerializer } from '@opentelemetry/exporter-prometheus';
import { MeterProvider } from '@opentelemetry/sdk-metrics';
import { Registry } from 'prom-client';
import { Leader, type Lease, Locked, LockService, memory } from 'nestjs-locked';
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

const section =
  /^## Alerts worth setting\n(.*?)^## /ms.exec(readFileSync('docs/operations/monitoring.md', 'utf8'))?.[1] ?? '';
const alerts = section
  .split('\n')
  .filter((line) => line.startsWith('|'))
  .join('\n');

describe.each([
  ['prom-client', createPromClient],
  ["OpenTelemetry's Prometheus exporter", createOpenTelemetry],
])('%s, before the first call after a deployment', (_name, createExporter) => {
  let lines: string[];

  beforeAll(async () => {
    const { module, scrape } = createExporter();
    const backend = memory();
    const earlier = await boot({ imports: [ScheduleModule.forRoot()], providers: [Tasks] }, { backend });
    await earlier.get(LockService).runJob('daily-report');
    const app = await boot({ imports: [module, ScheduleModule.forRoot()], providers: [Tasks] }, { backend });
    await earlier.close();
    lines = (await scrape()).split('\n');
    await app.close();
  });

  it("exports a series for each of the manual's alerts", () => {
    // A plain name, or the regular expression of a `__name__` matcher.
    const names = alerts.match(/nestjs_locked_\w+(\(\w+\)\?)?/g) ?? [];
    expect(names.length).toBeGreaterThanOrEqual(7);
    expect(names.filter((name) => !lines.some((line) => new RegExp(`^${name}\\{`).test(line)))).toEqual([]);
  });

  it('starts each counter that an alert selects at zero, so that its first event is an increase', () => {
    const selected = [...alerts.matchAll(/(nestjs_locked_\w+_total)\{(\w+)=~?"(.*?)"\}/g)].flatMap(
      ([, name = '', label = '', values = '']) =>
        values.split('\\|').map((value) => `^${name}\\{.*${label}="${value}".* 0$`),
    );
    expect(new Set(selected).size).toBe(6);
    expect(selected.filter((pattern) => !lines.some((line) => new RegExp(pattern).test(line)))).toEqual([]);
  });

  it.each(['order', 'daily-report', 'feed'])('prints at most 12 lines for the method with the lock %s', (lock) => {
    const own = lines.filter((line) => line.includes(`lock="${lock}"`));
    expect(own.length).toBeGreaterThan(0);
    expect(own.length).toBeLessThanOrEqual(12);
  });
});
