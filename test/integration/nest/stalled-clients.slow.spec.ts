// Runs the advice of "Clients that keep a key" in docs/reference/decorators.md.

import type { IncomingMessage, Server } from 'node:http';
import { type AddressInfo, connect } from 'node:net';
import { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { Controller, Get, type INestApplication, Module, Post, Req, StreamableFile } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { ExpressAdapter } from '@nestjs/platform-express';
import { FastifyAdapter } from '@nestjs/platform-fastify';
import { Locked, LockModule, LockService, memory } from 'nestjs-locked';
import { Gate } from '../../support/gate.js';

/** Longer than a stall of the test process, which must not end the connection before the handler has started. */
const IDLE_TIMEOUT_MS = 2_500;

const REQUESTS = {
  'reading a stream': 'GET / HTTP/1.1\r\nHost: shop\r\n\r\n',
  'sending an upload': 'POST / HTTP/1.1\r\nHost: shop\r\nContent-Type: text/csv\r\nContent-Length: 100\r\n\r\nid,',
};

@Controller()
class Reports {
  readonly started = new Gate();

  @Get()
  @Locked('report')
  async download(): Promise<StreamableFile> {
    this.started.open();
    const endless = new Readable({ read: (size) => void endless.push(Buffer.alloc(size)) });
    return new StreamableFile(endless);
  }

  @Post()
  @Locked('report')
  async upload(@Req() request: IncomingMessage & { raw?: IncomingMessage }): Promise<void> {
    this.started.open();
    await text(request.raw ?? request);
  }
}

function createFastifyAdapter(): FastifyAdapter {
  const adapter = new FastifyAdapter();
  adapter.getInstance().addContentTypeParser('text/csv', () => Promise.resolve({}));
  return adapter;
}

describe.each([
  ['Express', () => new ExpressAdapter()],
  ['Fastify', createFastifyAdapter],
])('server.setTimeout() on %s', (_name, createAdapter) => {
  it.concurrent.each(Object.entries(REQUESTS))('frees the key of a client that stops %s', async (_stops, request) => {
    @Module({ imports: [LockModule.forRoot({ backend: memory() })], controllers: [Reports] })
    class AppModule {}

    const app = await NestFactory.create<INestApplication<Server>>(AppModule, createAdapter(), { logger: false });
    app.getHttpServer().setTimeout(IDLE_TIMEOUT_MS);
    await app.listen(0, '127.0.0.1');
    const locks = app.get(LockService);
    const client = connect((app.getHttpServer().address() as AddressInfo).port, '127.0.0.1');

    try {
      // The server may reset the connection.
      client.on('error', () => undefined).write(request);
      await app.get(Reports).started.opened;
      expect(await locks.tryAcquire('report')).toBeUndefined();
      expect(await locks.using('report', { wait: '15s' }, () => 'free')).toBe('free');
    } finally {
      client.destroy();
      await app.close();
    }
  });
});
