import { Module } from '@nestjs/common';
import { ConfigModule, ConfigService } from '@nestjs/config';
import { TypeOrmModule } from '@nestjs/typeorm';
import { LockModule } from 'nestjs-locked';
import { CreateFences1767225600001 } from 'nestjs-locked/typeorm';
import { createDataSourceOptions } from '../../src/database/data-source.js';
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

/** Adds the database to `LocksModule`. */
@Module({
  imports: [
    LocksModule,
    TypeOrmModule.forRootAsync({
      inject: [ConfigService],
      useFactory: (config: ConfigService<Environment, true>) => ({
        ...createDataSourceOptions(config.get('DATABASE_URL')),
        autoLoadEntities: true,
        retryAttempts: 0,
        // The demo runner runs this migration before a demo starts.
        migrations: [CreateFences1767225600001],
        migrationsTableName: 'flash_sale_migrations',
      }),
    }),
  ],
})
export class StorageModule {}
