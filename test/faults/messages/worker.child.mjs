// A NestJS application with one locked BullMQ processor. Like consumer.child.mjs, it reports its events to fleet.ts.
import 'reflect-metadata';
import { appendFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { BullModule, Processor, WorkerHost } from '@nestjs/bullmq';
import { Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { Locked, LockModule, postponeWhenBusy } from 'nestjs-locked';

const REPORTS_FD = 3;

const { pattern: name, options, module } = JSON.parse(process.argv[2]);
const report = (type, details) => appendFileSync(REPORTS_FD, `${JSON.stringify({ type, ...details })}\n`);
const now = () => Number(process.hrtime.bigint() / 1000n);

process.once('disconnect', () => process.exit(1));

class Orders extends WorkerHost {
  async process({ data: { id, order, workMs } }) {
    const startedAt = now();
    if (workMs) await sleep(workMs);
    report('processed', { id, order, startedAt, endedAt: now() });
  }

  onApplicationBootstrap() {
    this.worker.on('active', ({ data: { id } }) => report('received', { id }));
  }
}

const locked = Locked('order:<0.data.order>', postponeWhenBusy('100ms'));
const descriptor = Object.getOwnPropertyDescriptor(Orders.prototype, 'process');
Object.defineProperty(Orders.prototype, 'process', Reflect.decorate([locked], Orders.prototype, 'process', descriptor));
Processor(name, { concurrency: options.concurrency })(Orders);

class WorkerModule {}
const queues = [BullModule.forRoot({ connection: options.connection }), BullModule.registerQueue({ name })];
Module({ imports: [LockModule.forRoot(module), ...queues], providers: [Orders] })(WorkerModule);

const log = (message) => report('log', { text: String(message?.stack ?? message) });
const app = await NestFactory.createApplicationContext(WorkerModule, {
  logger: { log: () => undefined, warn: log, error: log },
});
app.enableShutdownHooks(['SIGTERM']);
report('ready');
