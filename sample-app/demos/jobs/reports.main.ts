import 'reflect-metadata';
import { subscribe } from 'node:diagnostics_channel';
import { NestFactory } from '@nestjs/core';
import type { TickEvent } from 'nestjs-locked';
import { exitWithParent, sendToParent } from '../harness/parent.js';
import { setClockAhead } from './clock.js';
import { SchedulerModule } from './scheduler.module.js';
import { SHUTDOWN_SIGNALS } from '../harness/shutdown-signals.js';
import { sendTickMessage } from './tick.message.js';

exitWithParent();
setClockAhead(Number(process.env['CLOCK_AHEAD_MS'] ?? 0));
subscribe('nestjs-locked:tick', (message) => {
  const { what, tick, count, error } = message as TickEvent;
  const reason = error instanceof Error ? error.message : undefined;
  void sendTickMessage({ what, variant: 'once', tick: tick.getTime(), count, reason });
});
// A run fails when it resumes after a long pause. The parent prints that failure, so error logs are disabled here.
const app = await NestFactory.createApplicationContext(SchedulerModule, { logger: ['fatal'], abortOnError: false });
app.enableShutdownHooks(SHUTDOWN_SIGNALS);
await sendToParent('ready');
