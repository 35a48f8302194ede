import 'reflect-metadata';
import { subscribe } from 'node:diagnostics_channel';
import { NestFactory } from '@nestjs/core';
import type { TickEvent } from 'nestjs-locked';
import { endWithParent, tellParent } from './parent.js';
import { setClockAhead } from './clock.js';
import { SchedulerModule } from './scheduler.module.js';
import { tellNews } from './tick.news.js';

endWithParent();
setClockAhead(Number(process.env['CLOCK_AHEAD_MS'] ?? 0));
subscribe('nestjs-locked:tick', (message) => {
  const { what, tick, count, error } = message as TickEvent;
  const reason = error instanceof Error ? error.message : undefined;
  void tellNews({ what, way: 'once', tick: tick.getTime(), count, reason });
});
// A run that was stopped for too long fails when it goes on. The parent tells it, so the log of it is left out.
const app = await NestFactory.createApplicationContext(SchedulerModule, { logger: ['fatal'], abortOnError: false });
app.enableShutdownHooks();
await tellParent('ready');
