// Child process of waiting-publishers.slow.spec.ts.
// Usage: node --expose-gc waiting-publishers.child.mjs <unhandled | payload>
import 'reflect-metadata';
import { setImmediate } from 'node:timers/promises';
import { Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { EventEmitter2, EventEmitterModule, OnEvent } from '@nestjs/event-emitter';
import { Locked, LockModule, LockService, memory } from 'nestjs-locked';

class Listener {
  async onSold() {}
}

const decorators = [OnEvent('sold', { suppressErrors: false }), Locked('stock')];
const descriptor = Object.getOwnPropertyDescriptor(Listener.prototype, 'onSold');
Object.defineProperty(
  Listener.prototype,
  'onSold',
  Reflect.decorate(decorators, Listener.prototype, 'onSold', descriptor),
);

class AppModule {}
const imports = [LockModule.forRoot({ backend: memory() }), EventEmitterModule.forRoot()];
Module({ imports, providers: [Listener] })(AppModule);

const app = await NestFactory.createApplicationContext(AppModule, { logger: false });
const events = app.get(EventEmitter2);

async function publish(sale) {
  await events.emitAsync('sold', sale);
}

const scenarios = {
  /** The shutdown shortens the publisher's wait. */
  async unhandled() {
    const lease = await app.get(LockService).acquire('stock');
    process.once('warning', () => void lease.release());
    void publish({});
    await app.close();
    console.log('The process lives.');
  },

  async payload() {
    let timer;
    const startTimer = () => (timer = setInterval(Date.now, 60_000));
    events.on('sold', () => void startTimer());

    const sale = new WeakRef({});
    await publish(sale.deref());
    await setImmediate();
    globalThis.gc();

    console.log(sale.deref() ? 'The payload is kept.' : 'The payload is freed.');
    clearInterval(timer);
    await app.close();
  },
};

await scenarios[process.argv[2]]();
