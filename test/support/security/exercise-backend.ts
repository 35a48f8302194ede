import type { Server } from 'node:http';
import { Controller, Get, type INestApplication, type LoggerService } from '@nestjs/common';
import { Test } from '@nestjs/testing';
import request from 'supertest';
import { Locked, LockModule, type BackendSource, LockService } from 'nestjs-locked';
import { loadBackend } from '../../../lib/backends/backend.loader.js';
import { type LockBackend, Locker } from '../../../lib/core/index.js';
import { findLeaks } from './canary.js';

/** Everything that a user can observe when trying to use a backend that is unavailable or misconfigured. */
export interface Observations {
  /** By operation name: the error if the operation failed, otherwise its result. */
  readonly [operation: string]: unknown;
}

export interface Attempt {
  readonly name: string;
  readonly observations: Observations;
}

/** Lists every place that exposes the secret, because a full list is more useful than the first failure. */
export function listLeaks(attempts: readonly Attempt[]): string[] {
  return attempts.flatMap(({ name, observations }) =>
    Object.entries(observations).flatMap(([operation, value]) =>
      findLeaks(value).map((location) => `${name}: ${operation} ${location}`),
    ),
  );
}

/**
 * SHORT_WAIT can time out before the backend replies. NO_WAIT makes one attempt, which fails with the driver's error.
 */
const [SHORT_WAIT, NO_WAIT] = [{ wait: 100 }, { wait: 0 }] as const;

@Controller()
class Shop {
  constructor(readonly locks: LockService) {}

  @Get()
  @Locked('order:7', NO_WAIT)
  pay(): Promise<string> {
    return Promise.resolve('paid');
  }
}

/** Returns the result of the call, or the error that it throws. */
async function getResultOrError(call: () => unknown): Promise<unknown> {
  try {
    return await call();
  } catch (error) {
    return error;
  }
}

/** Exercises a backend both through a plain Locker and through a NestJS application. */
export async function exerciseBackend(source: BackendSource, logger: LoggerService): Promise<Observations> {
  const backend = typeof source === 'string' ? await getResultOrError(() => loadBackend(source)) : source;
  if (backend instanceof Error)
    return { backend, application: await getResultOrError(() => exerciseApplication(source, logger)) };
  const [observations, applicationResult] = await Promise.all([
    exerciseLocker(backend as LockBackend),
    getResultOrError(() => exerciseApplication(source, logger)),
  ]);
  return { ...observations, application: applicationResult };
}

// Both use `strict: false`, because the refusal of an unsafe backend would hide the errors of its requests.
async function exerciseLocker(backend: LockBackend): Promise<Observations> {
  const locker = new Locker(backend, { strict: false });
  const [ping, acquire, tryAcquire, using, multiKey] = await Promise.all([
    getResultOrError(() => locker.ping()),
    getResultOrError(() => locker.acquire('one', SHORT_WAIT)),
    getResultOrError(() => locker.tryAcquire('two')),
    getResultOrError(() => locker.using('three', SHORT_WAIT, () => 'done')),
    getResultOrError(() => locker.acquire(['four', 'five'], SHORT_WAIT)),
  ]);
  const closed = await getResultOrError(() => locker.close({ drain: 0 }));
  const afterClose = await getResultOrError(() => locker.acquire('six'));
  return { backend, locker, ping, acquire, tryAcquire, using, several: multiKey, closed, afterwards: afterClose };
}

/** Starts an application with the backend, and returns its HTTP response and providers. Its log goes to `logger`. */
async function exerciseApplication(backend: BackendSource, logger: LoggerService): Promise<Observations> {
  const module = await Test.createTestingModule({
    imports: [LockModule.forRoot({ backend, strict: false, shutdown: { drain: 0 } })],
    controllers: [Shop],
  })
    .setLogger(logger)
    .compile();
  const app = module.createNestApplication<INestApplication<Server>>();
  try {
    await app.listen(0, '127.0.0.1');
    const { status, headers, text } = await request(app.getHttpServer()).get('/');
    return { status, headers, text, service: app.get(LockService), shop: app.get(Shop) };
  } finally {
    await app.close();
  }
}
