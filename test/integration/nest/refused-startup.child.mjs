// Starts an application on Redis that has a @Cron with a plain lock, and catches the refusal.
import 'reflect-metadata';
import { Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { Cron, ScheduleModule } from '@nestjs/schedule';
import { Locked, LockModule } from 'nestjs-locked';
import { redis } from 'nestjs-locked/redis';

class Settlement {
  async settle() {}
}
const descriptor = Object.getOwnPropertyDescriptor(Settlement.prototype, 'settle');
const decorated = Reflect.decorate([Cron('0 3 * * *'), Locked('settle')], Settlement.prototype, 'settle', descriptor);
Object.defineProperty(Settlement.prototype, 'settle', decorated);

const locks = LockModule.forRoot({ backend: redis(JSON.parse(process.argv[2])) });
class AppModule {}
Module({ imports: [ScheduleModule.forRoot(), locks], providers: [Settlement] })(AppModule);

try {
  await NestFactory.createApplicationContext(AppModule, { logger: false });
  process.send('started');
} catch (error) {
  process.send(error.message);
}
