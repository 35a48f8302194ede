import { Module } from '@nestjs/common';
import { metrics } from '@opentelemetry/api';
import { MeterProvider } from '@opentelemetry/sdk-metrics';
import { Locker, LockService, memory } from 'nestjs-locked';
import { instrumentLocks } from 'nestjs-locked/opentelemetry';
import { captureWarnings } from '../../support/capture-warnings.js';
import { EXPORTERS } from '../../support/metric-exporters.js';
import { boot } from '../../support/nest/application.js';

const warnings = captureWarnings();

describe.each(EXPORTERS)('a hot reload with %s', (_name, createExporter) => {
  it.each(['onModuleDestroy', 'beforeApplicationShutdown', 'onApplicationShutdown'])(
    'reports the new application while the old one is still in %s()',
    async (hook) => {
      let finishHook!: () => void;
      const finished = new Promise<void>((resolve) => (finishHook = resolve));
      @Module({ providers: [{ provide: 'slow', useValue: { [hook]: () => finished } }] })
      class SlowModule {}

      const exporter = createExporter();
      const hold = async (app: Awaited<ReturnType<typeof boot>>) => {
        const lease = await app.get(LockService).acquire('order', { label: 'order' });
        const readHeld = async () => (await exporter.scrape()).values('held', { lock: 'order' });
        expect(await readHeld()).toEqual([1]);
        return { lease, readHeld };
      };
      const oldApp = await boot({ imports: [SlowModule, exporter.createModule()] });
      await (await hold(oldApp)).lease.release();
      // As in the hot reload recipe of NestJS, nothing waits for `close()`.
      const closed = oldApp.close();
      const newApp = await boot({ imports: [exporter.createModule()] }).catch((error: unknown) => {
        finishHook();
        throw error;
      });
      try {
        const { lease, readHeld } = await hold(newApp);
        finishHook();
        await closed;
        expect([await readHeld(), await readHeld()]).toEqual([[1], [1]]);
        await lease.release();
      } finally {
        finishHook();
        await newApp.close();
      }
    },
  );
});

it.each(EXPORTERS)('%s reports a lock in onApplicationShutdown()', async (_name, createExporter) => {
  const exporter = createExporter();
  let held: unknown;
  const useFactory = (locks: LockService) => ({
    async onApplicationShutdown(): Promise<void> {
      const scrape = await locks.using('flush', { label: 'flush' }, () => exporter.scrape());
      held = scrape.values('held', { lock: 'flush' });
    },
  });
  const providers = [{ provide: 'flush', inject: [LockService], useFactory }];
  const app = await boot({ imports: [exporter.createModule()], providers });
  await app.close();
  expect(held).toEqual([1]);
});

describe('the OpenTelemetry SDK', () => {
  const createLocker = () => new Locker(memory({ singleProcess: true }));
  afterEach(() => metrics.disable());

  it('causes a warning if it has not started yet, unless metrics are off', async () => {
    const locker = createLocker();
    instrumentLocks(locker, { metrics: false });
    expect(warnings).toEqual([]);
    instrumentLocks(locker);
    expect(warnings).toEqual([expect.stringMatching(/^NESTJS_LOCKED_METRICS .*no meter provider/)]);
    await locker.close();
  });

  it('may start first, and stop before the application', async () => {
    const [locker, provider] = [createLocker(), new MeterProvider()];
    metrics.setGlobalMeterProvider(provider);
    instrumentLocks(locker);
    await provider.shutdown();
    expect(await locker.using('order', () => 'done')).toBe('done');
    await locker.close();
    expect(warnings).toEqual([]);
  });

  it('causes a warning if it has already stopped', async () => {
    const [locker, meterProvider] = [createLocker(), new MeterProvider()];
    await meterProvider.shutdown();
    instrumentLocks(locker, { meterProvider });
    expect(warnings).toEqual([expect.stringMatching(/^NESTJS_LOCKED_METRICS .*has shut down/)]);
    await locker.close();
  });
});
