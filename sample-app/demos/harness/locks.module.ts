import { Module } from '@nestjs/common';
import { ConfigModule, ConfigService } from '@nestjs/config';
import { LockModule } from 'nestjs-locked';
import { type Environment, readEnvironment } from './environment.js';

/** The default lease. If a worker dies while it holds a lock, other buyers wait at most this long. */
export const LEASE_MS = 2_000;

/** Sets up the locks as the shop's `AppModule` does, but with a short lease. */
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
        joinRepositories: true,
        strict: true,
        mysqlIdleTimeout: true,
        lease: config.get<string>('LOCK_LEASE') || LEASE_MS,
        instance: config.get<string>('INSTANCE') || undefined,
      }),
    }),
  ],
})
export class LocksModule {}
