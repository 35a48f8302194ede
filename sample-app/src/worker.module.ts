import { Module } from '@nestjs/common';
import { ConfigService } from '@nestjs/config';
import { EventEmitterModule } from '@nestjs/event-emitter';
import { ScheduleModule } from '@nestjs/schedule';
import { LockModule } from 'nestjs-locked';
import { DatabaseModule } from './database/database.module.js';
import { HealthController } from './health.controller.js';
import { OrdersModule } from './orders/orders.module.js';
import { PendingOrdersJob } from './orders/pending-orders.job.js';
import { ProbeController } from './probe.controller.js';
import { SHUTDOWN_TIMEOUT_MS } from './shutdown.js';

/** The order microservice. It has the database, the locks and the job. */
@Module({
  imports: [
    LockModule.forRootAsync({
      inject: [ConfigService],
      useFactory: (config: ConfigService) => ({
        backend: config.getOrThrow<string>('LOCK_URL'),
        namespace: config.getOrThrow<string>('LOCK_NAMESPACE'),
        // Lets MySQL end the transaction of a paused process.
        mysqlIdleTimeout: true,
        // Lets running payments finish, including those of the job.
        shutdown: { drain: SHUTDOWN_TIMEOUT_MS },
      }),
    }),
    EventEmitterModule.forRoot(),
    ScheduleModule.forRoot(),
    DatabaseModule,
    OrdersModule,
  ],
  controllers: [HealthController, ProbeController],
  providers: [PendingOrdersJob],
})
export class WorkerModule {}
