import type { Server } from 'node:http';
import type { LogLevel, Type } from '@nestjs/common';
import { ConfigService } from '@nestjs/config';
import { NestFactory } from '@nestjs/core';
import type { Environment } from '../../app/shop/environment.js';
import { endWithParent, tellParent } from './parent.js';

/** Answers HTTP requests on the port that the environment names, and tells the parent where. */
export async function serve(module: Type, logger: LogLevel[] = ['error', 'fatal']): Promise<void> {
  endWithParent();
  const app = await NestFactory.create(module, { logger, forceCloseConnections: true });
  const config = app.get<ConfigService<Environment, true>>(ConfigService);
  app.enableShutdownHooks();
  // A connection that is closed as idle, while the next request is on its way, would look like an error.
  (app.getHttpServer() as Server).keepAliveTimeout = 0;
  await app.listen(config.get<number>('PORT'), '127.0.0.1');
  await tellParent({ url: await app.getUrl() });
  await tellParent('ready');
}
