import { Logger } from '@nestjs/common';
import { ConfigService } from '@nestjs/config';
import { NestFactory } from '@nestjs/core';
import { AppModule } from './app.module.js';
import { startWorker } from './start-worker.js';

const logger = new Logger('Shop');

async function bootstrap(): Promise<void> {
  const app = await NestFactory.create(AppModule);
  // On these signals, running orders finish and release their locks.
  app.enableShutdownHooks(['SIGTERM', 'SIGINT']);
  await startWorker(app);
  // The shop has no authentication, so it accepts only local connections.
  await app.listen(app.get(ConfigService).getOrThrow<number>('PORT'), '127.0.0.1');

  const body = JSON.stringify({ requestId: 'order-1', buyer: 'first-buyer', sku: 'lamp' });
  const command = `curl -X POST ${await app.getUrl()}/orders -H 'content-type: application/json' -d '${body}'`;
  logger.log(`The shop is open. Buy a lamp:\n\n${command}\n`);
}

bootstrap().catch((error: unknown) => {
  logger.fatal(`The shop could not start. ${String(error)}`);
  process.exit(1);
});
