// Child process of exit.spec.ts: a Nest application that uses locks from the built package and then closes. It prints
// how long the process took to exit without being killed, and the longest event loop delay.
// Usage: node exit.child.mjs <backend URL> [stops | hangs]. The last word says what the holder does on its signal.
import 'reflect-metadata';
import { monitorEventLoopDelay } from 'node:perf_hooks';
import { Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { LockModule, LockService } from 'nestjs-locked';

const [backend, holder = 'stops'] = process.argv.slice(2);

class AppModule {}
Module({ imports: [LockModule.forRoot({ backend, shutdown: { drain: 0 } })] })(AppModule);

const app = await NestFactory.create(AppModule, { logger: false });
await app.listen(0, '127.0.0.1');
const locks = app.get(LockService);
await Promise.all([1, 2, 3].map(() => locks.using('order', { handOver: false }, () => undefined)));
const held = await locks.acquire('held');
const waiterCode = locks.acquire('held').catch(({ code }) => code);

if (holder === 'stops') held.signal.addEventListener('abort', () => setTimeout(() => held.release(), 10));

const delay = monitorEventLoopDelay({ resolution: 1 });
delay.enable();
const closingAt = performance.now();
await app.close();
const closedAt = performance.now();
const outcomes = { waiterCode: await waiterCode, lossReason: held.signal.reason.reason };
process.once('exit', () => {
  const [closeMs, exitMs] = [closedAt - closingAt, performance.now() - closedAt];
  console.log(JSON.stringify({ ...outcomes, closeMs, exitMs, delayMs: delay.max / 1e6 }));
});
