// Runs what "Decorators and streams" says about gRPC.
import { once } from 'node:events';
import {
  type ClientWritableStream,
  credentials,
  loadPackageDefinition,
  type ServiceError,
  status,
} from '@grpc/grpc-js';
import { fromJSON } from '@grpc/proto-loader';
import { Controller, type INestMicroservice, type Type } from '@nestjs/common';
import { GrpcMethod, type GrpcOptions, GrpcStreamCall, Transport } from '@nestjs/microservices';
import { Test } from '@nestjs/testing';
import { Locked, LockModule, LockService, memory, UseLock } from 'nestjs-locked';
import { getLocker } from '../../../lib/nest/service/lock.service.js';
import { captureWarnings } from '../../support/capture-warnings.js';
import { freePorts } from '../../support/free-ports.js';
import { readCodeBlocks } from '../../support/manual.js';
import { until } from '../../support/nest/application.js';
import { nextRefusal } from '../../support/nest/refusal.js';
import { importCode } from './import-example.js';

interface Row {
  readonly name: string;
}

interface Summary {
  readonly count: number;
}

type Callback = (error: ServiceError | null, reply?: Summary) => void;
type Upload = 'Upload' | 'Read' | 'ReadAndCatch';
type Unary = 'WithLocked' | 'WithUseLock';
type Client = Record<Upload, (done: Callback) => ClientWritableStream<Row>> &
  Record<Unary, (row: Row, options: { deadline: number }, done: Callback) => void> & { close(): void };

const unary = { requestType: 'Row', responseType: 'Summary', comment: '' };
const streaming = { ...unary, requestStream: true };
const packageDefinition = fromJSON({
  nested: {
    shop: {
      nested: {
        Row: { fields: { name: { type: 'string', id: 1 } } },
        Summary: { fields: { count: { type: 'int32', id: 1 } } },
        Imports: {
          methods: {
            Upload: streaming,
            Read: streaming,
            ReadAndCatch: streaming,
            WithLocked: unary,
            WithUseLock: unary,
          },
        },
      },
    },
  },
});

const started: string[] = [];

@Controller()
class OtherImports {
  @GrpcStreamCall('Imports')
  @Locked('import')
  async read(call: AsyncIterable<Row>, done: Callback): Promise<void> {
    const rows: Row[] = [];
    for await (const row of call) rows.push(row);
    done(null, { count: rows.length });
  }

  /** The form for the versions of NestJS that do not catch the handler's errors. */
  @GrpcStreamCall('Imports')
  async readAndCatch(call: AsyncIterable<Row>, done: Callback): Promise<void> {
    await this.read(call, done).catch((error: unknown) => done(error as ServiceError));
  }

  @GrpcMethod('Imports')
  @Locked('import')
  withLocked(): Promise<Summary> {
    return Promise.resolve({ count: started.push('@Locked') });
  }

  @GrpcMethod('Imports')
  @UseLock(() => 'import')
  withUseLock(): Promise<Summary> {
    return Promise.resolve({ count: started.push('@UseLock') });
  }
}

const warnings = captureWarnings();
let app: INestMicroservice;
let locks: LockService;
let client: Client;

beforeEach(async () => {
  const [code = ''] = await readCodeBlocks('docs/reference/decorators.md', 'An Observable as an argument');
  const { ImportsController } = await importCode<{ ImportsController: Type }>(code);
  const [port = 0] = await freePorts(1);
  const url = `127.0.0.1:${port}`;
  const imports = [LockModule.forRoot({ backend: memory() })];
  const module = await Test.createTestingModule({ imports, controllers: [ImportsController, OtherImports] }).compile();
  module.useLogger(false);
  const options = { package: 'shop', packageDefinition, url, gracefulShutdown: false };
  app = module.createNestMicroservice<GrpcOptions>({ transport: Transport.GRPC, options });
  await app.listen();
  locks = app.get(LockService);
  const { shop } = loadPackageDefinition(packageDefinition) as unknown as {
    shop: { Imports: new (...args: unknown[]) => Client };
  };
  client = new shop.Imports(url, credentials.createInsecure());
  started.length = 0;
});
afterEach(async () => {
  client.close();
  await app.close();
});

const untilWaiting = () => until(() => getLocker(locks, 'default', 'the spec')?.counts().waiting === 1);

/** Starts a call, and writes ten rows to it. */
function upload(method: Upload) {
  let call!: ClientWritableStream<Row>;
  const reply = new Promise((resolve) => {
    call = client[method]((error, summary) => resolve(error?.code ?? summary));
  });
  for (let i = 0; i < 10; i++) call.write({ name: `row ${i}` });
  return { call, reply };
}

describe.each<Upload>(['Upload', 'Read', 'ReadAndCatch'])('the client stream %s', (method) => {
  it('delivers all rows that were sent while the key was busy, without a warning', async () => {
    const lease = await locks.acquire('import');
    const { call, reply } = upload(method);
    await once(call.end(), 'finish');
    await untilWaiting();
    await lease.release();
    expect(await reply).toEqual({ count: 10 });
    expect(warnings).toEqual([]);
  });

  it('frees the key if the client cancels during the wait', async () => {
    const lease = await locks.acquire('import');
    const { call, reply } = upload(method);
    // The example asks for the lock only after the last row.
    if (method === 'Upload') call.end();
    await untilWaiting();
    call.cancel();
    expect(await reply).toBe(status.CANCELLED);
    await lease.release();
    expect(await locks.using('import', () => 'free')).toBe('free');
  });
});

it('a handler that catches the error of a locked method can send it to the client', async () => {
  await getLocker(locks, 'default', 'the spec')?.close();
  const { call, reply } = upload('ReadAndCatch');
  call.end();
  expect(await reply).toBe(status.UNKNOWN);
});

describe('after a deadline has passed in the wait for the lock', () => {
  /** The deadline leaves room for a stalled machine. */
  const callUntilDeadline = (method: Unary) =>
    new Promise((resolve) => {
      client[method]({ name: 'row' }, { deadline: Date.now() + 3_000 }, (error) => resolve(error?.code));
    });

  it('a @Locked handler still runs, and a @UseLock handler does not', async () => {
    const lease = await locks.acquire('import');
    const refusal = nextRefusal();
    const codes = await Promise.all([callUntilDeadline('WithLocked'), callUntilDeadline('WithUseLock')]);
    expect(codes).toEqual([status.DEADLINE_EXCEEDED, status.DEADLINE_EXCEEDED]);
    expect(await refusal).toBe('LOCK_ABORTED');
    await lease.release();
    await locks.using('import', () => undefined);
    expect(started).toEqual(['@Locked']);
  });
});
