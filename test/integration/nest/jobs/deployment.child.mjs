// An application whose job sends 20 mails. The last one waits for the command `finish` of deployment.slow.spec.ts.
// Usage: node deployment.child.mjs <JSON options>
import 'reflect-metadata';
import { setTimeout as pause } from 'node:timers/promises';
import { Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { Cron, ScheduleModule, SchedulerRegistry } from '@nestjs/schedule';
import { CronTime } from 'cron';
import { currentLease, Locked, LockModule, LockService } from 'nestjs-locked';

const { backend, cron = '0 0 1 1 *', drain, waitForCompletion, stopsOnSignal } = JSON.parse(process.argv[2]);
const report = (event) => new Promise((resolve) => process.send(event, resolve));
let finish;
const mayFinish = new Promise((resolve) => (finish = resolve));

class Newsletter {
  async send() {
    const { signal } = currentLease();
    if (stopsOnSignal) signal.addEventListener('abort', finish);

    for (let recipient = 1; recipient <= 20; recipient++) {
      if (recipient === 20) await mayFinish;
      if (stopsOnSignal && signal.aborted) return;
      await report(`mail ${recipient}`);
    }
  }

  async onModuleDestroy() {
    await report('shutting down');
  }
}
const decorators = [
  Cron(cron, { name: 'newsletter', timeZone: 'UTC', waitForCompletion }),
  // The spec times out before this lease expires.
  Locked('newsletter', { once: 'tick', lease: '5m' }),
];
const method = Object.getOwnPropertyDescriptor(Newsletter.prototype, 'send');
Object.defineProperty(Newsletter.prototype, 'send', Reflect.decorate(decorators, Newsletter.prototype, 'send', method));

class AppModule {}
Module({
  imports: [LockModule.forRoot({ backend, shutdown: { drain } }), ScheduleModule.forRoot()],
  providers: [Newsletter],
})(AppModule);

const app = await NestFactory.createApplicationContext(AppModule, { logger: false });
app.enableShutdownHooks();

const commands = {
  finish,
  async schedule() {
    const soon = `${(new Date().getUTCSeconds() + 3) % 60} * * * * *`;
    app.get(SchedulerRegistry).getCronJob('newsletter').setTime(new CronTime(soon, 'UTC'));
    await report(soon);
  },
  async 'await outcome'() {
    const readOutcome = async () => (await app.get(LockService).jobStatus('newsletter')).lastRun?.outcome;
    while (!(await readOutcome())) await pause(20);
    await report(await readOutcome());
  },
};
process.on('message', (command) => void commands[command]());
await report('ready');
