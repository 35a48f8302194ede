import { spawn } from 'node:child_process';
import { type EventEmitter, once } from 'node:events';
import type { Server, ServerResponse } from 'node:http';
import http2 from 'node:http2';
import { PassThrough, pipeline, Readable, Writable } from 'node:stream';
import { setImmediate } from 'node:timers/promises';
import { createGzip } from 'node:zlib';
import { Controller, Get, type INestApplication, Injectable, Module, Res, StreamableFile } from '@nestjs/common';
import { type AbstractHttpAdapter, NestFactory } from '@nestjs/core';
import { ExpressAdapter } from '@nestjs/platform-express';
import { FastifyAdapter } from '@nestjs/platform-fastify';
import { lastValueFrom, type Observable, of } from 'rxjs';
import request from 'supertest';
import { Locked, LockModule, LockService, memory } from 'nestjs-locked';
import { Gate } from '../../support/gate.js';
import { until } from '../../support/nest/application.js';
import { overHttp1, overHttp2, UNANSWERED } from './cancelled-requests.js';

/** A stream that stays open until the test ends it. */
let source: Readable;
let gate: Gate;
/** What the handler of `/download` does. */
let send: (response: ServerResponse) => Promise<unknown>;
let sent: Gate;

@Injectable()
class Reports {
  @Locked('report')
  open(): Promise<Readable> {
    return Promise.resolve(source);
  }

  @Locked('report')
  openNested(): Promise<Readable> {
    return this.open();
  }

  @Locked('report')
  openCompressed(): Promise<Readable> {
    return Promise.resolve(pipeline(source, createGzip(), () => undefined));
  }

  @Locked('report')
  observe(): Observable<Readable> {
    return of(source);
  }

  @Locked('report')
  sendTo(destination: Writable): Promise<Readable> {
    source.pipe(destination);
    return Promise.resolve(source);
  }
}

@Controller()
class Downloads {
  constructor(private readonly reports: Reports) {}

  @Get('download')
  async download(@Res() response: ServerResponse & { raw?: ServerResponse }): Promise<void> {
    await gate.pass();
    await send(response.raw ?? response);
    sent.open();
  }

  @Get('file')
  async file(): Promise<StreamableFile> {
    await gate.pass();
    const file = new StreamableFile(await this.reports.open());
    sent.open();
    return file;
  }
}

@Module({ imports: [LockModule.forRoot({ backend: memory() })], controllers: [Downloads], providers: [Reports] })
class AppModule {}

/** Larger than the buffer of a response, so that `pipe()` pauses its source. */
const LARGE_CHUNK = Buffer.alloc(1 << 20);

let app: INestApplication<Server>;
let reports: Reports;

function useApplication(createAdapter: () => AbstractHttpAdapter): void {
  beforeEach(async () => {
    source = new Readable({ read: () => undefined });
    gate = new Gate();
    sent = new Gate();
    const adapter = createAdapter();
    app = await NestFactory.create(AppModule, adapter, { logger: false });
    adapter.get('/unanswered', () => undefined);
    await app.listen(0, '127.0.0.1');
    reports = app.get(Reports);
  });
  afterEach(async () => {
    source.destroy();
    await app.close();
  });
}

const expectRelease = (): Promise<void> =>
  expect(app.get(LockService).using('report', { wait: '5s' }, () => 'free')).resolves.toBe('free');

describe.each([
  ['Express', () => new ExpressAdapter(), overHttp1()],
  ['Express, pipelined', () => new ExpressAdapter(), overHttp1(UNANSWERED)],
  ['Fastify', () => new FastifyAdapter(), overHttp1()],
  ['Fastify, pipelined', () => new FastifyAdapter(), overHttp1(UNANSWERED)],
  ['HTTP/2', () => new FastifyAdapter({ http2: true }), overHttp2('GET', http2.constants.NGHTTP2_CANCEL)],
])('a download on %s', (_name, createAdapter, startRequest) => {
  useApplication(createAdapter);

  async function cancelDownload(when: string, path = '/download'): Promise<void> {
    const cancel = await startRequest(app.getHttpServer(), path);
    await gate.entered;
    if (when === 'before') await cancel();
    gate.open();
    await sent.opened;
    await setImmediate();
    if (when === 'during') await cancel();
  }

  describe.each(['before', 'during'])('that is cancelled %s the transfer', (when) => {
    it.each<[string, typeof send]>([
      ['pipe()', async (response) => (await reports.open()).pipe(response)],
      [
        'pipe() with a full buffer',
        async (response) => {
          (await reports.open()).pipe(response);
          source.push(LARGE_CHUNK);
        },
      ],
      [
        'a listener that counts the data',
        async (response) => (await reports.open()).on('data', () => undefined).pipe(response),
      ],
      ['nested locked methods', async (response) => (await reports.openNested()).pipe(response)],
      ['an Observable', async (response) => (await lastValueFrom(reports.observe())).pipe(response)],
      ['pipe() in the method', (response) => reports.sendTo(response)],
    ])('destroys the stream without an error, and releases the lock: %s', async (_shape, handler) => {
      send = handler;
      await cancelDownload(when);
      await expectRelease();
      expect(source).toMatchObject({ destroyed: true, errored: null });
    });

    it('releases the lock of a StreamableFile', async () => {
      await cancelDownload(when, '/file');
      await expectRelease();
    });

    it('releases the lock of a pipeline() that the method returns', async () => {
      send = async (response) => (await reports.openCompressed()).pipe(response);
      await cancelDownload(when);
      await expectRelease();
      await until(() => source.destroyed);
    });

    it('keeps the lock until a child process has written its output, if a second destination discards it', async () => {
      // The child starts to write when its input ends, and writes more than the pipe can buffer.
      const script = "process.stdin.resume().on('end', () => process.stdout.write(Buffer.alloc(1 << 22)))";
      const child = spawn(process.execPath, ['-e', script]);
      const exited = once(child, 'exit');
      source = child.stdout;
      send = async (response) => {
        const output = await reports.open();
        output.pipe(response);
        output.pipe(new PassThrough().resume());
      };
      try {
        await cancelDownload(when);
        await expectStillLocked();
      } finally {
        child.stdin.end();
      }
      expect(await exited).toEqual([0, null]);
      await expectRelease();
    });

    let resumed: Gate;
    /** Each starts to read the stream, and calls `onData` for each chunk. */
    const READERS: [
      string,
      (stream: Readable, response: ServerResponse, onData: (chunk: unknown) => void) => unknown,
    ][] = [
      [
        'another destination, even a slow one',
        (stream, response, onData) => {
          const slow = new Writable({
            highWaterMark: 1,
            write: (_chunk, _encoding, done) => void resumed.opened.then(onData).then(() => done()),
          });
          stream.pipe(slow);
          stream.pipe(response);
        },
      ],
      [
        'for await',
        (stream, response, onData) => {
          stream.pipe(response);
          void (async () => {
            for await (const chunk of stream) onData(chunk);
          })();
        },
      ],
    ];

    it.each(READERS)('keeps the stream and its lock for %s', async (_reader, read) => {
      resumed = new Gate();
      let chunks = 0;
      send = async (response) => {
        read(await reports.open(), response, () => chunks++);
        source.push('first');
      };
      await cancelDownload(when);
      await expectStillLocked();
      resumed.open();
      source.push('last');
      source.push(null);
      await expectRelease();
      expect(source.readableEnded).toBe(true);
      await until(() => chunks > 0);
    });
  });
});

async function expectStillLocked(): Promise<void> {
  await setImmediate();
  await setImmediate();
  expect(source.destroyed).toBe(false);
  expect(await app.get(LockService).tryAcquire('report')).toBeUndefined();
}

describe('a returned stream', () => {
  useApplication(() => new ExpressAdapter());
  beforeEach(() => gate.open());

  async function startDownload(): Promise<() => Promise<void>> {
    sent = new Gate();
    const cancel = await overHttp1()(app.getHttpServer(), '/download');
    await sent.opened;
    return cancel;
  }

  it.each<[string, () => unknown]>([
    ['resume()', () => source.resume()],
    [
      'resume() with a pause for each chunk',
      () =>
        source
          .on('data', () => source.pause())
          .resume()
          .once('resume', () => source.push('next')),
    ],
    ['a new destination', () => source.pipe(new PassThrough())],
  ])('is kept for %s when the response closes', async (_name, takeOver) => {
    send = async (response) => (await reports.open()).pipe(response).on('close', takeOver);
    const cancel = await startDownload();
    await cancel();
    await expectStillLocked();
  });

  it('is kept for a destination that the method has added', async () => {
    send = async (response) => {
      (await reports.sendTo(new PassThrough())).pipe(response);
      source.push(LARGE_CHUNK);
    };
    const cancel = await startDownload();
    await cancel();
    await expectStillLocked();
  });

  it('reaches the client in full beside a destination that discards it', async () => {
    source = Readable.from([LARGE_CHUNK, LARGE_CHUNK]);
    send = async (response) => {
      const output = await reports.open();
      output.pipe(response);
      output.pipe(new PassThrough().resume());
    };
    const { text } = await request(app.getHttpServer()).get('/download').buffer();
    expect(text).toHaveLength(2 * LARGE_CHUNK.length);
    await expectRelease();
  });

  it('is destroyed when the last of its responses closes', async () => {
    const stream = await reports.open();
    send = (response) => Promise.resolve(stream.pipe(response));
    const cancelFirst = await startDownload();
    const cancelSecond = await startDownload();
    await cancelFirst();
    await expectStillLocked();
    await cancelSecond();
    await expectRelease();
  });

  it('continues in a later response through a PassThrough', async () => {
    const kept = pipeline(await reports.open(), new PassThrough(), () => undefined);
    send = (response) => Promise.resolve(kept.pipe(response));
    const cancel = await startDownload();
    await cancel();
    await expectStillLocked();
    source.push('rest');
    source.push(null);
    await request(app.getHttpServer()).get('/download').expect('rest');
    await expectRelease();
  });

  it('is kept when another kind of destination closes', async () => {
    const destination = (await reports.open()).pipe(new PassThrough());
    await once(destination.destroy(), 'close');
    await expectStillLocked();
  });

  it('releases its lock after a mock response without off(), as in node-mocks-http', async () => {
    const response = Object.assign(new PassThrough(), { writeHead: () => undefined, off: undefined });
    source = Readable.from(['a']);
    (await reports.open()).pipe(response);
    await expectRelease();
  });

  it('leaves no listener on a response that continues with other streams', async () => {
    const added: number[] = [];
    const countListeners = (response: EventEmitter): number =>
      response.listenerCount('close') + response.listenerCount('finish');
    send = async (response) => {
      const before = countListeners(response);
      for (const part of ['a', 'b', 'c']) {
        source = Readable.from([part]);
        (await reports.open()).pipe(response, { end: false });
        await once(source, 'close');
        await expectRelease();
        added.push(countListeners(response) - before);
      }
      response.end();
    };
    await request(app.getHttpServer()).get('/download').expect('abc');
    expect(added).toEqual([0, 0, 0]);
  });
});
