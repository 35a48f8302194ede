import { Module } from '@nestjs/common';
import { ConfigModule, ConfigService } from '@nestjs/config';
import { TypeOrmModule } from '@nestjs/typeorm';
import { LockModule } from 'nestjs-locked';
import { dataSourceOf } from './data-source.js';
import { type Environment, readEnvironment } from './environment.js';

/** A worker that dies holding a lock keeps its buyers waiting for so long, and no longer. */
export const LEASE_MS = 2_000;

/** What every process shares: configuration and locks. */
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
        lease: config.get<string>('LOCK_LEASE') || LEASE_MS,
      }),
    }),
  ],
})
export class LocksModule {}

/** With the database. */
@Module({
  imports: [
    LocksModule,
    TypeOrmModule.forRootAsync({
      inject: [ConfigService],
      useFactory: (config: ConfigService<Environment, true>) => dataSourceOf(config.get('DATABASE_URL')),
    }),
  ],
})
export class ShopModule {}
