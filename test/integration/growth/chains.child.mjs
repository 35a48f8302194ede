// Runs chains of calls, in which each call starts the next. Prints the growth of the heap and of the work per call.
import 'reflect-metadata';
import { CqrsModule, EventBus, EventsHandler } from '@nestjs/cqrs';
import { Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { EventEmitter2, EventEmitterModule } from '@nestjs/event-emitter';
import { once } from 'node:events';
import pg from 'pg';
import { DataSource } from 'typeorm';
import { afterCommit, currentLeases, Locked, LockModule, LockService, Locker, memory } from 'nestjs-locked';
import { currentTransaction, fencedTransaction, fenceTableDdl, pgTransactions } from 'nestjs-locked/fencing';
import { fencedTransaction as typeormTransaction } from 'nestjs-locked/typeorm';
import { countOperations, measureHeap } from './meter.mjs';

const [url, ...names] = process.argv.slice(2);
/** The measurements begin after N and after 10 × N calls, and each covers `SAMPLE` calls. */
const N = 100;
const SAMPLE = 20;

class Polled {}
class PollHandler {
  static onEvent;
  handle() {
    return PollHandler.onEvent();
  }
}
EventsHandler(Polled)(PollHandler);

const pool = new pg.Pool({ connectionString: url, options: '-c synchronous_commit=off' });
const client = pgTransactions(pool);
await pool.query(fenceTableDdl('postgres'));

class Outbox {}
const method = { value: async (work) => await work(currentTransaction(pool)), configurable: true, writable: true };
const decorators = [Locked('relay', { transaction: true, reentrant: true })];
Object.defineProperty(Outbox.prototype, 'run', Reflect.decorate(decorators, Outbox.prototype, 'run', method));

class AppModule {}
const imports = [
  LockModule.forRoot({ backend: memory(), transactions: client }),
  EventEmitterModule.forRoot(),
  CqrsModule.forRoot(),
];
Module({ imports, providers: [PollHandler, Outbox] })(AppModule);
const app = await NestFactory.createApplicationContext(AppModule, { logger: false });
const locks = app.get(LockService);
// The check of the lock order remembers the latest 4,000 keys of nested calls.
const locker = new Locker(memory(), { checkOrder: false });

const extra = { options: '-c synchronous_commit=off' };
const dataSource = await new DataSource({ type: 'postgres', url, extra }).initialize();

/** Repeats `call`. Its callback sets a timer for the next call, which starts when this one has ended. */
function repeat(step, call) {
  const running = call(() => {
    if (step()) void running.finally(() => setImmediate(repeat, step, call));
  });
}

const ignore = (expected) => (error) => {
  if (error.message !== expected && error.code !== expected) throw error;
};
const listenToSignal = () => currentLeases().signal.addEventListener('abort', () => undefined);

/** `step()` counts a call, and returns whether another one should follow. */
const CHAINS = {
  timer: (step) => repeat(step, (work) => locks.using('outbox', work)),
  'timer with a transaction of pg': (step) =>
    repeat(step, (work) => locks.using('outbox', (lease) => fencedTransaction(client, lease, async () => work()))),
  'timer with a transaction of TypeORM': (step) =>
    repeat(step, (work) => locks.using('outbox', (lease) => typeormTransaction(dataSource, lease, async () => work()))),
  'timer in a savepoint of a joined transaction': (step) =>
    repeat(step, (work) =>
      locks.using('outbox', (lease) =>
        typeormTransaction(dataSource, lease, { joinRepositories: true }, () =>
          dataSource.transaction(async () => work()),
        ),
      ),
    ),
  'timer in a joined method with a callback': (step) => {
    const outbox = app.get(Outbox);
    repeat(step, (work) => outbox.run(() => outbox.run(() => [afterCommit(() => work), work()])));
  },
  'timer with several keys and a listener on their signal': (step) =>
    repeat(step, (work) => locks.using(['a', 'b'], () => [listenToSignal(), work()])),
  'call that overlaps the next one': (step) => {
    const run = (id, onStarted) =>
      void locker.using(`page:${id}`, async () => {
        onStarted();
        if (step()) await new Promise((resolve) => run(id + 1, resolve));
      });
    run(0, () => undefined);
  },
  event: (step) => {
    const emitter = app.get(EventEmitter2);
    emitter.on('polled', () => void locks.using('outbox', () => step() && emitter.emit('polled')));
    emitter.emit('polled');
  },
  'event with a transaction': (step) => {
    const emitter = app.get(EventEmitter2);
    const work = async () => step() && emitter.emit('stored');
    emitter.on('stored', () => void locks.using('outbox', (lease) => fencedTransaction(client, lease, work)));
    emitter.emit('stored');
  },
  CQRS: (step) => {
    const publish = () => void app.get(EventBus).publish(new Polled());
    PollHandler.onEvent = () => locks.using('outbox', () => step() && publish());
    publish();
  },
  'retry after an error': (step) =>
    repeat(step, (work) =>
      locks
        .using('outbox', () => {
          work();
          throw new Error('Try again.');
        })
        .catch(ignore('Try again.')),
    ),
  'retry after a lost lease': (step) =>
    repeat(step, (work) =>
      locker
        .using('outbox', { maxHold: 1 }, ({ signal }) => (signal.aborted ? work() : once(signal, 'abort').then(work)))
        .catch(ignore('LOCK_LOST')),
    ),
  job: (step) => {
    const job = locker.job('report', { lastDue: (now) => now, nextDue: () => undefined });
    const { signal } = new AbortController();
    repeat(step, (work) => job.runNow(work, { signal }));
  },
  leader: (step) => {
    void locker.lead('leader', async ({ signal }) => {
      const stepDown = once(signal, 'abort');
      repeat(step, (work) => locker.using(['leader', 'a'], { reentrant: true }, () => [listenToSignal(), work()]));
      await stepDown;
    });
  },
  'refresh()': (step) => {
    const cache = { get: async () => undefined, set: async () => undefined };
    repeat(step, (work) => locker.refresh(cache, 'rates', { fresh: '1m' }, () => [work()]));
  },
};

function measure(chain) {
  return new Promise((resolve) => {
    const samples = [];
    let calls = 0;
    chain(() => {
      calls++;
      if (calls === N || calls === 10 * N) countOperations();
      if (calls === N + SAMPLE || calls === 10 * N + SAMPLE) samples.push([countOperations(), measureHeap()]);
      if (samples.length < 2) return true;
      const [[operations, heap], [laterOperations, laterHeap]] = samples;
      resolve({ operations, laterOperations, bytesPerCall: Math.round((laterHeap - heap) / (9 * N)) });
      return false;
    });
  });
}

// The timers of a Locker do not keep the process alive.
const keepAlive = setInterval(() => undefined, 60_000);
const results = {};
for (const name of names) results[name] = await measure(CHAINS[name]);
console.log(JSON.stringify(results));
clearInterval(keepAlive);
await Promise.all([app.close(), locker.close()]);
await Promise.all([pool.end(), dataSource.destroy()]);
