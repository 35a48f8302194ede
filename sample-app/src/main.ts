import type { Server } from 'node:http';
import { type INestApplication, Logger } from '@nestjs/common';
import { ConfigModule } from '@nestjs/config';
import { NestFactory } from '@nestjs/core';
import { type MicroserviceOptions, Transport } from '@nestjs/microservices';
import { AppModule } from './app.module.js';
import { type Configuration, loadConfiguration } from './configuration.js';
import { useWaitingRoom } from './gateway/waiting-room.js';
import { WorkerPool } from './gateway/worker-pool.service.js';
import { GRACEFUL_SHUTDOWN } from './shutdown.js';
import { startWorker } from './start-worker.js';

/** On these signals, running orders finish and release their locks. */
const SHUTDOWN_SIGNALS = ['SIGTERM', 'SIGINT'];

const logger = new Logger('Shop');

async function bootstrap(): Promise<void> {
  await ConfigModule.envVariablesLoaded;
  const config = loadConfiguration();
  await (config.ROLE === 'worker' ? serveMessages(config) : serveHttp(config));
}

async function serveMessages({ HOST, PORT }: Configuration): Promise<void> {
  const app = await NestFactory.createMicroservice<MicroserviceOptions>(AppModule, {
    transport: Transport.TCP,
    options: { host: HOST, port: PORT, ...GRACEFUL_SHUTDOWN },
  });
  app.enableShutdownHooks(SHUTDOWN_SIGNALS);
  await app.listen();
  logger.log(`The worker is listening on ${HOST}:${PORT}.`);
}

async function serveHttp({ ROLE, HOST, PORT, WORKERS }: Configuration): Promise<void> {
  const app = await NestFactory.create<INestApplication<Server>>(AppModule);
  app.enableShutdownHooks(SHUTDOWN_SIGNALS);
  useWaitingRoom(app);
  if (ROLE === 'all') await startWorker(app);
  for (const { host, port } of WORKERS) app.get(WorkerPool).add(host, port);
  await app.listen(PORT, HOST);

  const body = JSON.stringify({ requestId: 'order-1', buyer: 'first-buyer', sku: 'lamp' });
  const command = `curl -X POST ${await app.getUrl()}/orders -H 'content-type: application/json' -d '${body}'`;
  logger.log(`The shop is open. Buy a lamp:\n\n${command}\n`);
}

bootstrap().catch((error: unknown) => {
  logger.fatal(`The shop could not start. ${String(error)}`);
  process.exit(1);
});
