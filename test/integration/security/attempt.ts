import type { Server } from 'node:http';
import { Controller, Get, type INestApplication, type LoggerService } from '@nestjs/common';
import { Test } from '@nestjs/testing';
import request from 'supertest';
import { Locked, LockModule, type BackendSource, LockService } from 'nestjs-locked';
import { loadBackend } from '../../../lib/backends/backend.loader.js';
import { type LockBackend, Locker } from '../../../lib/core/index.js';
import { spills } from './canary.js';

/** All that somebody gets to see who tries to use a store that is not to be had. */
export interface Seen {
  /** Under the name of what was done; errors of refused calls, values of others. */
  readonly [what: string]: unknown;
}

export interface Tried {
  readonly name: string;
  readonly seen: Seen;
}

/** What shows the secret, and where: a list of failures says more than the first of them. */
export function leaksOf(tried: readonly Tried[]): string[] {
  return tried.flatMap(({ name, seen }) =>
    Object.entries(seen).flatMap(([what, value]) => spills(value).map((where) => `${name}: ${what} ${where}`)),
  );
}

/** Given up before the store has said anything, and tried once: what comes of that is the driver's own error. */
const [SHORT, ONCE] = [{ wait: 100 }, { wait: 0 }] as const;

@Controller()
class Shop {
  constructor(readonly locks: LockService) {}

  @Get()
  @Locked('order:7', ONCE)
  pay(): Promise<string> {
    return Promise.resolve('paid');
  }
}

/** Whatever a call comes to. */
async function cameTo(call: () => unknown): Promise<unknown> {
  try {
    return await call();
  } catch (error) {
    return error;
  }
}

/** Everything that can be done with a store, without NestJS and with it. */
export async function attempt(source: BackendSource, logger: LoggerService): Promise<Seen> {
  const backend = typeof source === 'string' ? await cameTo(() => loadBackend(source)) : source;
  if (backend instanceof Error) return { backend, application: await cameTo(() => application(source, logger)) };
  const [seen, withNest] = await Promise.all([
    withLocker(backend as LockBackend),
    cameTo(() => application(source, logger)),
  ]);
  return { ...seen, application: withNest };
}

async function withLocker(backend: LockBackend): Promise<Seen> {
  const locker = new Locker(backend);
  const [ping, acquire, tryAcquire, using, several] = await Promise.all([
    cameTo(() => locker.ping()),
    cameTo(() => locker.acquire('one', SHORT)),
    cameTo(() => locker.tryAcquire('two')),
    cameTo(() => locker.using('three', SHORT, () => 'done')),
    cameTo(() => locker.acquire(['four', 'five'], SHORT)),
  ]);
  const closed = await cameTo(() => locker.close({ drain: 0 }));
  const afterwards = await cameTo(() => locker.acquire('six'));
  return { backend, locker, ping, acquire, tryAcquire, using, several, closed, afterwards };
}

/** What an application with this store shows to its operator and to its clients. */
async function application(backend: BackendSource, logger: LoggerService): Promise<Seen> {
  const module = await Test.createTestingModule({
    imports: [LockModule.forRoot({ backend, shutdown: { drain: 0 } })],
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
