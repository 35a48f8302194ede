// One instance of an application that runs its migrations at startup. Prints "locked", or the error message.
import 'reflect-metadata';
import { Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { TypeOrmModule } from '@nestjs/typeorm';
import { LockModule, LockService } from 'nestjs-locked';
import { CreateLocks1767225600000 } from 'nestjs-locked/typeorm';

const [, , url, migrates] = process.argv;
const migrations = migrates === 'yes' ? [CreateLocks1767225600000] : [];
const database = TypeOrmModule.forRoot({ type: 'postgres', url, migrations, migrationsRun: true, retryDelay: 500 });

class AppModule {}
Module({ imports: [LockModule.forRoot({ backend: url }), database] })(AppModule);

try {
  const app = await NestFactory.createApplicationContext(AppModule, { logger: false, abortOnError: false });
  console.log(await app.get(LockService).using('first', () => 'locked'));
  await app.close();
} catch (error) {
  console.log(error.message);
  process.exitCode = 1;
}
