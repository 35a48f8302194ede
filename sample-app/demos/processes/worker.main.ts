import 'reflect-metadata';
import { Module } from '@nestjs/common';
import { ConfigService } from '@nestjs/config';
import { NestFactory } from '@nestjs/core';
import { type AsyncMicroserviceOptions, type MicroserviceOptions, Transport } from '@nestjs/microservices';
import type { Environment } from '../../app/shop/environment.js';
import { WorkerModule } from '../../app/worker/worker.module.js';
import { UnsafeOrdersController } from '../baselines/unsafe-orders.controller.js';
import { exitWithParent, sendToParent } from './parent.js';
import { PauseSubscriber } from './pause.subscriber.js';
import { SHUTDOWN_SIGNALS } from './shutdown-signals.js';

@Module({ imports: [WorkerModule], controllers: [UnsafeOrdersController], providers: [PauseSubscriber] })
class DemoModule {}

exitWithParent();
const app = await NestFactory.createMicroservice<AsyncMicroserviceOptions>(DemoModule, {
  logger: ['error', 'fatal'],
  inject: [ConfigService],
  useFactory: (config: ConfigService<Environment, true>): MicroserviceOptions => ({
    transport: Transport.TCP,
    options: { host: '127.0.0.1', port: config.get<number>('PORT') },
  }),
});
app.enableShutdownHooks(SHUTDOWN_SIGNALS);
await app.listen();
await sendToParent('ready');
