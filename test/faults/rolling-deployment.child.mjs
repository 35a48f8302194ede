// Child process of rolling-deployment.extras.spec.ts: a replica with the default options, and a job that ignores its signal.
// Usage: node rolling-deployment.child.mjs <backend URL> <cron expression>
import 'reflect-metadata';
import { once } from 'node:events';
import { Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { Cron, ScheduleModule } from '@nestjs/schedule';
import { Locked, LockModule } from 'nestjs-locked';

const [backend, expression] = process.argv.slice(2);

class Settlement {
  async settle() {
    process.send('running');
    await once(process, 'message');
  }
}
const { prototype } = Settlement;
const decorators = [Cron(expression, { timeZone: 'UTC' }), Locked('settle', { once: 'tick', catchUp: '6h' })];
const descriptor = Object.getOwnPropertyDescriptor(prototype, 'settle');
Object.defineProperty(prototype, 'settle', Reflect.decorate(decorators, prototype, 'settle', descriptor));

class AppModule {}
Module({ imports: [LockModule.forRoot({ backend }), ScheduleModule.forRoot()], providers: [Settlement] })(AppModule);
process.on('warning', ({ name, message }) => name === 'LockWarning' && process.send(message));
const app = await NestFactory.createApplicationContext(AppModule, { logger: false });
app.enableShutdownHooks();
