import { Module, type OnModuleInit } from '@nestjs/common';
import { ConfigService } from '@nestjs/config';
import { TypeOrmModule } from '@nestjs/typeorm';
import { LockService } from 'nestjs-locked';
import { CreateFences1767225600001 } from 'nestjs-locked/typeorm';
import { DataSource } from 'typeorm';
import { createDataSourceOptions } from './data-source.js';
import { CreateShop1767312000000 } from './migrations/1767312000000-create-shop.js';

@Module({
  imports: [
    TypeOrmModule.forRootAsync({
      inject: [ConfigService],
      useFactory: (config: ConfigService) => ({
        ...createDataSourceOptions(config.getOrThrow('DATABASE_URL')),
        autoLoadEntities: true,
        retryAttempts: 0,
        migrations: [CreateFences1767225600001, CreateShop1767312000000],
        migrationsTableName: 'shop_migrations',
      }),
    }),
  ],
})
export class DatabaseModule implements OnModuleInit {
  constructor(
    private readonly dataSource: DataSource,
    private readonly locks: LockService,
  ) {}

  /** TypeORM's `migrationsRun` takes no lock, so instances that start together would run the same migration. */
  async onModuleInit(): Promise<void> {
    // Fail now if the lock backend is unreachable, rather than after the wait.
    await this.locks.ping();
    await this.locks.using('migrations', { wait: '1m' }, () => this.dataSource.runMigrations());
  }
}
