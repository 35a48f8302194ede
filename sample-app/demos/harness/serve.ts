import type { Server } from 'node:http';
import type { LogLevel, Type } from '@nestjs/common';
import { ConfigService } from '@nestjs/config';
import { NestFactory } from '@nestjs/core';
import type { Environment } from './environment.js';
import { exitWithParent, sendToParent } from './parent.js';
import { SHUTDOWN_SIGNALS } from './shutdown-signals.js';

/** Serves the module over HTTP on `PORT`, and sends the URL to the parent. */
export async function serve(module: Type, logger: LogLevel[] = ['error', 'fatal']): Promise<void> {
  exitWithParent();
  const app = await NestFactory.create(module, { logger, forceCloseConnections: true });
  const config = app.get<ConfigService<Environment, true>>(ConfigService);
  app.enableShutdownHooks(SHUTDOWN_SIGNALS);
  // Keep idle connections open. Closing one could race with the next request, which would count as an error.
  (app.getHttpServer() as Server).keepAliveTimeout = 0;
  await app.listen(config.get<number>('PORT'), '127.0.0.1');
  await sendToParent({ url: await app.getUrl() });
  await sendToParent('ready');
}
