import type { Server } from 'node:http';
import { Controller, Get, type INestApplication, Res, Sse } from '@nestjs/common';
import { type AbstractHttpAdapter, NestFactory } from '@nestjs/core';
import { ExpressAdapter } from '@nestjs/platform-express';
import { FastifyAdapter } from '@nestjs/platform-fastify';
import request from 'supertest';
import { IS_BEFORE_NESTJS_12 } from '../../../../support/nestjs-version.js';
import { type Result, type ResultKind, usesResponse } from '../results.js';
import { APPLICATION_OPTIONS, createModule } from './application.js';
import { type Caller, COMMON_KINDS } from './caller.js';

const HTTP_KINDS: readonly ResultKind[] = [
  ...COMMON_KINDS,
  'StreamableFile',
  'array of Promises',
  'pipeline(res)',
  'pipe(res)',
];
/** NestJS 11 serializes these as JSON. */
const STREAMED_KINDS: readonly ResultKind[] = IS_BEFORE_NESTJS_12
  ? []
  : ['Node stream', 'web stream', 'async generator'];

const injectResponse: MethodDecorator = (target, property) => Res()(target, property, 0);

const getRouteDecorators = (result: Result): MethodDecorator[] =>
  usesResponse(result) ? [Get(), injectResponse] : [Get()];

function startServer(createAdapter: () => AbstractHttpAdapter): Caller['start'] {
  return async (handler, metadata) => {
    Controller()(handler);
    const module = createModule({ ...metadata, controllers: [handler] });
    const app = await NestFactory.create<INestApplication<Server>>(module, createAdapter(), APPLICATION_OPTIONS);
    await app.listen(0, '127.0.0.1');
    async function call(): Promise<string> {
      const { body } = await request(app.getHttpServer()).get('/').responseType('blob').expect(200);
      return String(body);
    }
    return { app, call, close: () => app.close() };
  };
}

export const express: Caller = {
  name: 'Express',
  role: 'HTTP client',
  kinds: [...HTTP_KINDS, ...STREAMED_KINDS, 'sendFile()'],
  getDecorators: getRouteDecorators,
  start: startServer(() => new ExpressAdapter()),
};

export const fastify: Caller = {
  name: 'Fastify',
  role: 'HTTP client',
  // Fastify itself sends both kinds of stream.
  kinds: [...HTTP_KINDS, ...STREAMED_KINDS, 'Node stream', 'web stream'],
  getDecorators: getRouteDecorators,
  start: startServer(() => new FastifyAdapter()),
};

export const sse: Caller = {
  name: 'SSE',
  role: 'HTTP client',
  kinds: ['Observable', 'Observable of Promises'],
  getDecorators: () => [Sse()],
  start: startServer(() => new ExpressAdapter()),
};
