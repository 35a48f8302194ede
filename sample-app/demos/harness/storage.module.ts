import { Module } from '@nestjs/common';
import { ConfigService } from '@nestjs/config';
import { TypeOrmModule } from '@nestjs/typeorm';
import { CreateFences1767225600001 } from 'nestjs-locked/typeorm';
import { createDataSourceOptions } from '../../src/database/data-source.js';
import type { Environment } from './environment.js';
import { LocksModule } from './locks.module.js';

/** Adds the database to `LocksModule`. */
@Module({
  imports: [
    LocksModule,
    TypeOrmModule.forRootAsync({
      inject: [ConfigService],
      useFactory: (config: ConfigService<Environment, true>) => ({
        // The data of a demo need not survive a power failure.
        ...createDataSourceOptions(config.get('DATABASE_URL'), 'NORMAL'),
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
