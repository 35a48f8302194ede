import { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { setImmediate } from 'node:timers/promises';
import { type DynamicModule, type INestApplicationContext, StreamableFile } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { EventEmitter2, EventEmitterModule, OnEvent } from '@nestjs/event-emitter';
import { Cron, ScheduleModule } from '@nestjs/schedule';
import { LockService } from 'nestjs-locked';
import { isObservable, lastValueFrom } from 'rxjs';
import type { Payer } from '../define-class.js';
import { HANDLER_KEY } from '../locks.js';
import type { ResultKind } from '../results.js';
import { APPLICATION_OPTIONS, createModule } from './application.js';
import { type Caller, COMMON_KINDS } from './caller.js';

const RETURNED_KINDS: readonly ResultKind[] = [
  ...COMMON_KINDS,
  'Node stream',
  'StreamableFile',
  'web stream',
  'generator',
  'async generator',
  'array of Promises',
  'stream in an object',
];
const METHOD_LOCKS = ['@Locked on a service', '@Locked on a handler', 'using()', 'once()'] as const;

/** Reads any result to its end. */
async function read(result: unknown): Promise<string> {
  const value = result as object;
  if (isObservable(value)) return JSON.stringify(await lastValueFrom(value));
  if (value instanceof StreamableFile) return await text(value.getStream());
  if ('file' in value && value.file instanceof Readable) return await text(value.file);
  if (Symbol.asyncIterator in value) return await text(value as AsyncIterable<string>);
  if (Symbol.iterator in value) return JSON.stringify(await Promise.all(value as Iterable<unknown>));
  return JSON.stringify(value);
}

function startContext(
  call: (handler: Payer, app: INestApplicationContext) => Promise<string>,
  createImports = (): DynamicModule[] => [],
): Caller['start'] {
  return async (handler, { imports, providers }) => {
    const module = createModule({ imports: [...imports, ...createImports()], providers: [...providers, handler] });
    const app = await NestFactory.createApplicationContext(module, APPLICATION_OPTIONS);
    return { app, call: () => call(app.get(handler), app), close: () => app.close() };
  };
}

export const directCall: Caller = {
  name: 'a direct call',
  role: 'reader',
  kinds: RETURNED_KINDS,
  locks: METHOD_LOCKS,
  getDecorators: () => [],
  start: startContext(async (handler) => await read(await handler.pay())),
};

export const lateSubscriber: Caller = {
  name: 'a direct call that subscribes late',
  role: 'late subscriber',
  kinds: ['Observable'],
  locks: METHOD_LOCKS,
  getDecorators: () => [],
  start: startContext(async (handler) => {
    const observable = await handler.pay();
    // The first can still run in the turn in which the method has resolved.
    await setImmediate();
    await setImmediate();
    return await read(observable);
  }),
};

export const eventListener: Caller = {
  name: '@OnEvent',
  role: 'listener',
  kinds: RETURNED_KINDS,
  locks: METHOD_LOCKS,
  getDecorators: () => [OnEvent('paid', { suppressErrors: false })],
  start: startContext(
    async (_handler, app) => {
      await app.get(EventEmitter2).emitAsync('paid');
      return '';
    },
    () => [EventEmitterModule.forRoot()],
  ),
};

export const job: Caller = {
  name: 'a job',
  role: 'job',
  kinds: RETURNED_KINDS,
  locks: METHOD_LOCKS,
  getDecorators: () => [Cron('0 0 1 1 *', { disabled: true })],
  start: startContext(
    async (_handler, app) => {
      await app.get(LockService).runJob(HANDLER_KEY);
      return '';
    },
    () => [ScheduleModule.forRoot()],
  ),
};
