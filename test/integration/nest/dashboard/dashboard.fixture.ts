import type { Server } from 'node:http';
import { type INestApplication, Module, type ModuleMetadata, type NestApplicationOptions } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { ExpressAdapter } from '@nestjs/platform-express';
import { FastifyAdapter } from '@nestjs/platform-fastify';
import { LockModule, type LockModuleOptions, LockService, memory } from 'nestjs-locked';
import { LockDashboardModule, type LockDashboardOptions } from 'nestjs-locked/dashboard';

export const ALLOW_ALL = { canActivate: () => true };
export const PLATFORMS = ['Express', 'Fastify'] as const;

export interface DashboardSetup {
  readonly platform?: (typeof PLATFORMS)[number];
  readonly dashboard?: Partial<LockDashboardOptions>;
  readonly locks?: LockModuleOptions;
  /** Replaces LockModule and the dashboard. */
  readonly imports?: ModuleMetadata['imports'];
  readonly application?: NestApplicationOptions;
  readonly prepare?: (app: INestApplication<Server>) => unknown;
}

const openApps: INestApplication[] = [];

/** Starts an application with the dashboard on 127.0.0.1. Its namespace is `shop`. */
export async function startDashboard(setup: DashboardSetup = {}): Promise<{ url: string; locks: LockService }> {
  const {
    locks = { backend: memory(), namespace: 'shop' },
    imports = [
      LockModule.forRoot({ shutdown: { drain: 0 }, checkOrder: false, ...locks }),
      LockDashboardModule.forRoot({ guards: [ALLOW_ALL], ...setup.dashboard }),
    ],
  } = setup;

  @Module({ imports })
  class AppModule {}

  const adapter =
    setup.platform === 'Fastify' ? new FastifyAdapter({ forceCloseConnections: true }) : new ExpressAdapter();
  const app = await NestFactory.create<INestApplication<Server>>(AppModule, adapter, {
    abortOnError: false,
    logger: false,
    forceCloseConnections: true,
    ...setup.application,
  });
  openApps.push(app);
  await setup.prepare?.(app);
  await app.listen(0, '127.0.0.1');
  return { url: await app.getUrl(), locks: app.get(LockService) };
}

export async function closeDashboards(): Promise<void> {
  await Promise.all(openApps.splice(0).map((app) => app.close()));
}
