// Child process of the CLI specs: a NestJS application whose two jobs are due every second, and report each run.
// Usage: node reports.child.mjs <backend URL> <instance>
import 'reflect-metadata';
import { Injectable, Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { Cron, ScheduleModule } from '@nestjs/schedule';
import { currentTick, Locked, LockModule } from 'nestjs-locked';

const [backend, instance] = process.argv.slice(2);

class Reports {
  async report() {
    process.send({ job: 'report', tick: currentTick().getTime() });
  }

  /** Shows that time passes, and that this process runs jobs. */
  async clock() {
    process.send({ job: 'clock', tick: currentTick().getTime() });
  }
}

for (const [name, key] of [
  ['report', 'report'],
  ['clock', `clock:${instance}`],
]) {
  const { prototype } = Reports;
  const decorators = [Cron('* * * * * *'), Locked(key, { once: 'tick' })];
  const descriptor = Object.getOwnPropertyDescriptor(prototype, name);
  Object.defineProperty(prototype, name, Reflect.decorate(decorators, prototype, name, descriptor));
}
Injectable()(Reports);

class AppModule {}
const locks = LockModule.forRoot({ backend, namespace: 'fleet', instance });
Module({ imports: [locks, ScheduleModule.forRoot()], providers: [Reports] })(AppModule);

const app = await NestFactory.createApplicationContext(AppModule, { logger: ['error'] });
app.enableShutdownHooks();
process.on('disconnect', () => process.exit());
