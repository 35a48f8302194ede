import 'reflect-metadata';
import { Module } from '@nestjs/common';
import { ConfigService } from '@nestjs/config';
import { NestFactory } from '@nestjs/core';
import { EventEmitterModule } from '@nestjs/event-emitter';
import { type AsyncMicroserviceOptions, type MicroserviceOptions, Transport } from '@nestjs/microservices';
import type { Environment } from '../harness/environment.js';
import { OrdersModule } from '../../src/orders/orders.module.js';
import { PaymentsService } from '../../src/orders/payments.service.js';
import { ProbeController } from '../../src/probe.controller.js';
import { StorageModule } from '../harness/storage.module.js';
import { UnsafeOrdersService } from './unsafe/unsafe-orders.service.js';
import { UnsafeOrdersController } from './unsafe/unsafe-orders.controller.js';
import { exitWithParent, sendToParent } from '../harness/parent.js';
import { PauseSubscriber } from '../harness/pause.subscriber.js';
import { SHUTDOWN_SIGNALS } from '../harness/shutdown-signals.js';

@Module({
  imports: [StorageModule, EventEmitterModule.forRoot(), OrdersModule],
  controllers: [ProbeController, UnsafeOrdersController],
  providers: [PauseSubscriber, PaymentsService, UnsafeOrdersService],
})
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
