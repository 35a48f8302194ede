// NestJS 10 merges dynamic modules whose JSON is equal.
import { type DynamicModule, Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { LockModule, LockService, memory } from 'nestjs-locked';
import { LockDashboardModule } from 'nestjs-locked/dashboard';
import { LockPrometheusModule } from 'nestjs-locked/prom-client';
import { Registry } from 'prom-client';
import request from 'supertest';
import { boot, serve } from '../../support/nest/application.js';

/** Returns a module that provides the LockService of its own import under `name`. */
function createFeature(name: string, locks: DynamicModule) {
  @Module({ imports: [locks], providers: [{ provide: name, useExisting: LockService }] })
  class Feature {}
  return Feature;
}

const OPTIONS = { strict: { allow: ['module-separate-memory'] } };

describe('two imports that differ only in private fields or closures', () => {
  it.each<[string, (backend: ReturnType<typeof memory>) => DynamicModule]>([
    ['forRoot', (backend) => LockModule.forRoot({ ...OPTIONS, backend, isGlobal: false })],
    [
      'forRootAsync',
      (backend) => LockModule.forRootAsync({ useFactory: () => ({ ...OPTIONS, backend }), isGlobal: false }),
    ],
  ])('keep their own backends with %s()', async (_name, importLocks) => {
    const names = ['orders', 'billing'];
    @Module({ imports: names.map((name) => createFeature(name, importLocks(memory({ singleProcess: true })))) })
    class Root {}
    const app = await NestFactory.createApplicationContext(Root, { logger: false, abortOnError: false });
    const leases = await Promise.all(names.map((name) => app.get<LockService>(name).tryAcquire('key')));
    for (const lease of leases) await lease?.release();
    await app.close();
    expect(leases.map((lease) => lease?.key)).toEqual(['key', 'key']);
  });

  it('keep the path and the guards of each dashboard', async () => {
    const createDashboard = (path: string, isAllowed: boolean) =>
      LockDashboardModule.forRoot({ path, guards: [{ canActivate: () => isAllowed }] });
    const app = await serve({ imports: [createDashboard('open', true), createDashboard('closed', false)] });
    const responses = await Promise.all(['/open/', '/closed/'].map((path) => request(app.getHttpServer()).get(path)));
    await app.close();
    expect(responses.map(({ status }) => status)).toEqual([200, 403]);
  });

  it('report to their own metric registries', async () => {
    const registries = [new Registry(), new Registry()];
    const app = await boot({ imports: registries.map((registry) => LockPrometheusModule.forRoot({ registry })) });
    const hasMetrics = registries.map((registry) => registry.getMetricsAsArray().length > 0);
    await app.close();
    expect(hasMetrics).toEqual([true, true]);
  });
});
