import { Module } from '@nestjs/common';
import { ConfigModule, ConfigService } from '@nestjs/config';
import { LockModule } from 'nestjs-locked';
import { type Environment, readEnvironment } from './environment.js';

/** Sets up the locks as the shop's `AppModule` does, but with the lease of `LOCK_LEASE`. */
@Module({
  imports: [
    ConfigModule.forRoot({
      isGlobal: true,
      envFilePath: `.env.${process.env['NODE_ENV'] ?? 'development'}`,
      validate: readEnvironment,
    }),
    LockModule.forRootAsync({
      inject: [ConfigService],
      useFactory: (config: ConfigService<Environment, true>) => ({
        backend: config.getOrThrow<string>('LOCK_URL'),
        namespace: 'shop',
        mysqlIdleTimeout: true,
        lease: config.get<string>('LOCK_LEASE') || undefined,
        instance: config.get<string>('INSTANCE') || undefined,
      }),
    }),
  ],
})
export class LocksModule {}
