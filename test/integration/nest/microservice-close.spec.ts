import { setTimeout as sleep } from 'node:timers/promises';
import { Module } from '@nestjs/common';
import { NestApplicationContext, NestFactory } from '@nestjs/core';
import { type MicroserviceOptions, Server } from '@nestjs/microservices';
import { LockModule, LockService, memory } from 'nestjs-locked';
import { getResultOrCode } from '../../support/nest/application.js';
import { IS_BEFORE_NESTJS_12, IS_NESTJS_10 } from '../../support/nestjs-version.js';

/** An imitation of a transport whose `close()` waits for its running handlers, as that of Kafka does. */
class GracefulTransport extends Server {
  handler: Promise<unknown> | undefined;

  listen(onListening: () => void): void {
    onListening();
  }

  async close(): Promise<void> {
    await this.handler;
  }

  on(): void {}

  unwrap<T>(): T {
    return this as unknown as T;
  }
}

const WAIT_MS = 10;

function createModule() {
  @Module({ imports: [LockModule.forRoot({ backend: memory(), shutdown: { wait: WAIT_MS } })] })
  class AppModule {}
  return AppModule;
}

async function startStandalone() {
  const strategy = new GracefulTransport();
  const app = await NestFactory.createMicroservice<MicroserviceOptions>(createModule(), { strategy, logger: false });
  await app.listen();
  return { app, strategy, locks: app.get(LockService) };
}

/** Makes a call that can wait for 5 s, while its key is held for much longer than `shutdown.wait`. */
async function callBusyKey(locks: LockService, whileWaiting: () => unknown = () => undefined): Promise<unknown> {
  const lease = await locks.acquire('busy');
  const call = getResultOrCode(() => locks.using('busy', { wait: '5s' }, () => 'ran'));
  await whileWaiting();
  await sleep(20 * WAIT_MS);
  await lease.release();
  return await call;
}

describe('shutdown.wait and the transport of a microservice', () => {
  if (IS_NESTJS_10) {
    it('does not limit the waits that keep the transport open at app.close() on NestJS 10', async () => {
      const { app, strategy, locks } = await startStandalone();
      strategy.handler = callBusyKey(locks);
      await app.close();
      expect(await strategy.handler).toBe('ran');
    });
  } else {
    it('limits the waits that keep the transport open at app.close()', async () => {
      const { app, strategy, locks } = await startStandalone();
      const lease = await locks.acquire('busy');
      strategy.handler = getResultOrCode(() => locks.using('busy', { wait: '10m' }, () => 'ran'));
      const closed = app.close();
      expect(await strategy.handler).toBe('LOCK_TIMEOUT');
      await lease.release();
      await closed;
    });
  }

  it('limits no later wait if only the transport was closed', async () => {
    const { app, strategy, locks } = await startStandalone();
    await strategy.close();
    expect(await callBusyKey(locks)).toBe('ran');
    await app.close();
  });

  it('still limits waits after the transport has closed during a shutdown', async () => {
    const { app, strategy, locks } = await startStandalone();
    const lease = await locks.acquire('busy');
    // A signal closes the transport after the first hooks. These methods take the steps of its listener.
    const closed = IS_BEFORE_NESTJS_12
      ? NestApplicationContext.prototype.close.call(app)
      : (app as unknown as { shutdown(): Promise<void> }).shutdown();
    const result = await locks.using('running', async () => {
      await sleep(100);
      await strategy.close();
      return await getResultOrCode(() => locks.using('busy', { wait: '10m' }, () => 'ran'));
    });
    expect(result).toBe('LOCK_TIMEOUT');
    await lease.release();
    await closed;
  });

  it('limits no wait of an HTTP application that closes a transport', async () => {
    const app = await NestFactory.create(createModule(), { logger: false });
    const strategy = new GracefulTransport();
    app.connectMicroservice<MicroserviceOptions>({ strategy });
    await app.init();
    expect(await callBusyKey(app.get(LockService), () => strategy.close())).toBe('ran');
    await app.close();
  });
});
