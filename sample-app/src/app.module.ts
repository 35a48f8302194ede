import { Module } from '@nestjs/common';
import { ConfigModule, ConfigService } from '@nestjs/config';
import { EventEmitterModule } from '@nestjs/event-emitter';
import { ScheduleModule } from '@nestjs/schedule';
import { LockModule } from 'nestjs-locked';
import { loadConfiguration } from './configuration.js';
import { DatabaseModule } from './database/database.module.js';
import { GatewayModule } from './gateway/gateway.module.js';
import { OrdersModule } from './orders/orders.module.js';
import { PendingOrdersJob } from './orders/pending-orders.job.js';

@Module({
  imports: [
    ConfigModule.forRoot({
      isGlobal: true,
      envFilePath: [`.env.${process.env['NODE_ENV'] ?? 'development'}`, '.env'],
      load: [loadConfiguration],
    }),
    LockModule.forRootAsync({
      inject: [ConfigService],
      useFactory: (config: ConfigService) => ({
        backend: config.getOrThrow<string>('LOCK_URL'),
        namespace: 'shop',
        // Injected repositories use the transaction of the locked method that calls them.
        joinRepositories: true,
        // An unsafe write or server setting is an error instead of a warning.
        strict: true,
        // Lets MySQL end the transaction of a paused process.
        mysqlIdleTimeout: true,
      }),
    }),
    EventEmitterModule.forRoot(),
    ScheduleModule.forRoot(),
    DatabaseModule,
    GatewayModule,
    OrdersModule,
  ],
  providers: [PendingOrdersJob],
})
export class AppModule {}
