// Child process of event-limit.slow.spec.ts: publishes a burst of events under a lock, and prints what became of them.
// Usage: node --expose-gc event-limit.child.mjs <emitter | emitAsync | cqrs> <events> <keys>
import 'reflect-metadata';
import { setImmediate } from 'node:timers/promises';
import { Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { CqrsModule, EventBus, EventsHandler } from '@nestjs/cqrs';
import { EventEmitter2, EventEmitterModule, OnEvent } from '@nestjs/event-emitter';
import { formatKey, Locked, LockModule, LockService, memory } from 'nestjs-locked';

const [kind, events, keys] = [process.argv[2], ...process.argv.slice(3).map(Number)];
const handled = [];
const summaries = [];
let refused = 0;

class Sold {
  constructor(id) {
    this.id = id;
    this.note = Buffer.alloc(500, String(id)).toString('hex');
  }
}

class Handler {
  async handle({ id }) {
    handled.push(id);
  }
}

const decorators = [OnEvent('sold'), Locked(({ id }) => formatKey`stock:${id % keys}`)];
const descriptor = Object.getOwnPropertyDescriptor(Handler.prototype, 'handle');
Object.defineProperty(
  Handler.prototype,
  'handle',
  Reflect.decorate(decorators, Handler.prototype, 'handle', descriptor),
);
EventsHandler(Sold)(Handler);

class AppModule {}
const imports = [LockModule.forRoot({ backend: memory() }), EventEmitterModule.forRoot(), CqrsModule.forRoot()];
Module({ imports, providers: [Handler] })(AppModule);

function error(message) {
  if (message.startsWith('Handler.handle:')) summaries.push(message);
  else refused++;
}

const app = await NestFactory.createApplicationContext(AppModule, { logger: { log() {}, warn: error, error } });
const [emitter, bus] = [app.get(EventEmitter2), app.get(EventBus)];

// The burst blocks the event loop, so the lease cannot be renewed.
const heapMb = await app.get(LockService).using('import', { lease: '1m' }, async () => {
  for (let id = 0; id < events; id++) {
    if (kind === 'cqrs') bus.publish(new Sold(id));
    else if (kind === 'emitAsync') void emitter.emitAsync('sold', new Sold(id));
    else emitter.emit('sold', new Sold(id));
  }

  globalThis.gc();
  return Math.round(process.memoryUsage().heapUsed / 2 ** 20);
});

while (handled.length + refused < events) await setImmediate();
await app.close();

const isInOrder = handled.every((id, index) => id === index);
console.log(JSON.stringify({ handled: handled.length, isInOrder, refused, summaries, heapMb }));
