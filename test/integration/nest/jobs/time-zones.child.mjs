// Starts an application with one job, and reports its start, its runs and its errors.
import 'reflect-metadata';
import { Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { Cron, ScheduleModule } from '@nestjs/schedule';
import { CronJob } from 'cron';
import { currentTick, Locked, LockModule, LockService } from 'nestjs-locked';
import { redis } from 'nestjs-locked/redis';

const { backend, kind = '@Cron', cron, options = {}, cronJobs = true } = JSON.parse(process.argv[2]);
const run = () => void process.send({ ran: currentTick().getTime() });

class Report {
  async write() {
    run();
  }
}
const descriptor = Object.getOwnPropertyDescriptor(Report.prototype, 'write');
const decorators = [Cron(cron, options), Locked('report', { once: 'tick' })];
Object.defineProperty(Report.prototype, 'write', Reflect.decorate(decorators, Report.prototype, 'write', descriptor));

class AppModule {}
Module({
  imports: [ScheduleModule.forRoot({ cronJobs }), LockModule.forRoot({ backend: redis(backend) })],
  providers: kind === '@Cron' ? [Report] : [],
})(AppModule);

const logger = { log() {}, warn() {}, error: (error) => process.send({ error: String(error) }) };
process.on('warning', ({ id, message }) => id === 'job-time-zone' && process.send({ warning: `${id} ${message}` }));

try {
  const app = await NestFactory.createApplicationContext(AppModule, { logger, abortOnError: false });
  app.enableShutdownHooks();
  const locks = app.get(LockService);
  if (kind === 'scheduleJob()') locks.scheduleJob('report', { cron, ...options }, run);
  if (kind === 'lockCronJob()') {
    const cronJob = new CronJob(cron, run, null, false, options.timeZone);
    locks.lockCronJob('report', cronJob, options);
    cronJob.start();
  }
  process.send({ startup: 'started' });
} catch (error) {
  process.send({ startup: error.message });
}
