// A NestJS application with @Cron jobs, controlled over IPC by cron-jobs.spec.ts and job-zones.spec.ts. It uses the
// version of the package that its location resolves. The wall clock is fake, and so are the timers of `cron`. Leases
// use real time.
import 'reflect-metadata';
import { Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { Cron, ScheduleModule } from '@nestjs/schedule';
import { currentTick, Locked, LockModule } from 'nestjs-locked';
import { redis } from 'nestjs-locked/redis';

let now = Date.now();
Date.now = () => now;

const cronTimers = new Set();
const { setTimeout: realSetTimeout, clearTimeout: realClearTimeout } = globalThis;
// A plain assignment would change the types of these globals in the whole project.
Object.assign(globalThis, {
  setTimeout: (callback, ms, ...args) => {
    if (callback.name !== 'callbackWrapper') return realSetTimeout(callback, ms, ...args);
    const timer = { at: now + ms, callback };
    cronTimers.add(timer);
    return timer;
  },
  clearTimeout: (timer) => cronTimers.delete(timer) || realClearTimeout(timer),
});

/** The calls of the jobs' methods that have not been awaited yet, and the runs that have not been reported yet. */
const calls = [];
const runs = [];
let app;

function defineJob({ key, expression, timeZone }) {
  class Job {
    async run() {
      runs.push({ key, tick: currentTick().getTime() });
    }
  }
  Object.defineProperty(Job, 'name', { value: key });
  const descriptor = Object.getOwnPropertyDescriptor(Job.prototype, 'run');
  Locked(key, { once: 'tick', catchUp: '1d' })(Job.prototype, 'run', descriptor);
  const locked = descriptor.value;
  descriptor.value = function () {
    calls.push(locked.call(this));
    return calls.at(-1);
  };
  Cron(expression, { timeZone })(Job.prototype, 'run', descriptor);
  Object.defineProperty(Job.prototype, 'run', descriptor);
  return Job;
}

/** Redis stores the locks and the job records, but the time that it reports with a record is replaced. */
function createBackend(url) {
  const backend = redis({ url });
  const read = backend.marks.read.bind(backend.marks);
  backend.marks.read = async (key) => ({ ...(await read(key)), now });
  return backend;
}

const commands = {
  async start(url, jobs, time) {
    await app?.close();
    now = time;
    class Root {}
    const imports = [ScheduleModule.forRoot(), LockModule.forRoot({ backend: createBackend(url) })];
    Module({ imports, providers: jobs.map(defineJob) })(Root);
    app = await NestFactory.createApplicationContext(Root, { logger: ['error'], abortOnError: false });
  },

  advanceTo(time) {
    now = time;
    for (const timer of [...cronTimers].filter(({ at }) => at <= now)) {
      cronTimers.delete(timer);
      timer.callback();
    }
  },
};

process.on('message', async ({ id, command, args }) => {
  await commands[command](...args);
  await Promise.all(calls.splice(0));
  process.send({ id, result: { runs: runs.splice(0), module: import.meta.resolve('nestjs-locked') } });
});
process.on('disconnect', () => process.exit());
