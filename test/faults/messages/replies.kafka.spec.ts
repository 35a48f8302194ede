// The replies of locked handlers on a real Kafka broker. Redis has the locks, and the spec decides when a release is sent.
import { setImmediate } from 'node:timers/promises';
import { jest } from '@jest/globals';
import { Controller, type INestMicroservice, Module, type NestInterceptor, UseInterceptors } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import {
  ClientKafka,
  EventPattern,
  type KafkaOptions,
  MessagePattern,
  ServerKafka,
  Transport,
} from '@nestjs/microservices';
import { Kafka, logLevel, Partitioners } from 'kafkajs';
import { type LockBackend, Locked, LockModule, LockService, UseLock } from 'nestjs-locked';
import { redis } from 'nestjs-locked/redis';
import { finalize, first, identity, lastValueFrom, map, NEVER, Observable, of, startWith, tap, toArray } from 'rxjs';
import type { Broker } from '../../support/brokers/broker.js';
import { startKafka } from '../../support/brokers/kafka.js';
import { captureWarnings } from '../../support/capture-warnings.js';
import { Gate } from '../../support/gate.js';
import { IS_BEFORE_NESTJS_12, IS_NESTJS_10 } from '../../support/nestjs-version.js';
import { type Server, startServer } from '../../support/servers/start-server.js';
import { pollUntil } from '../../support/timing/poll-until.js';
import { TEST_TIMEOUT_MS } from './fleet.js';

jest.setTimeout(TEST_TIMEOUT_MS);
const warnings = captureWarnings();

const KEY = 'order';
const takeFirst: NestInterceptor = { intercept: (_context, next) => next.handle().pipe(first()) };

@Controller()
class Orders {
  @MessagePattern<string>('useLock')
  @UseLock(() => KEY)
  useLock(): Promise<string> {
    return Promise.resolve('paid');
  }

  @MessagePattern<string>('observable')
  @Locked(KEY)
  observable(): Observable<string> {
    return of('paid');
  }

  @MessagePattern<string>('resolvesToObservable')
  @Locked(KEY)
  resolvesToObservable(): Promise<Observable<string>> {
    return Promise.resolve(of('paid'));
  }

  @MessagePattern<string>('undeclared')
  @Locked(KEY)
  undeclared() {
    return Promise.resolve('paid');
  }

  @MessagePattern<string>('plainValue')
  @Locked(KEY)
  plainValue(): Promise<string> {
    return Promise.resolve('paid');
  }

  @MessagePattern<string>('firstValue')
  @UseInterceptors(takeFirst)
  @Locked(KEY)
  firstValue(): Observable<string> {
    return of('paid');
  }

  @MessagePattern<string>('endless')
  @Locked(KEY)
  endless(): Observable<string> {
    return NEVER.pipe(startWith('paid'));
  }

  @EventPattern('event')
  @UseLock(() => KEY)
  event(_order: unknown): Observable<string> {
    return of('paid');
  }

  @MessagePattern<string>('emitted')
  @UseLock(() => KEY)
  emitted(): Observable<string> {
    return of('paid');
  }

  @MessagePattern<string>('intercepted')
  @UseLock(() => KEY)
  intercepted(): Promise<string> {
    return Promise.resolve('paid');
  }
}

const TOPICS = Object.getOwnPropertyNames(Orders.prototype).filter((name) => name !== 'constructor');
// NestJS 10 awaits an undeclared result. Later versions subscribe to it.
const AFFECTED = ['useLock', 'observable', 'resolvesToObservable', ...(IS_NESTJS_10 ? [] : ['undeclared'])];
const UNAFFECTED = ['plainValue', 'firstValue', ...(IS_NESTJS_10 ? ['undeclared'] : [])];

let broker: Broker;
let server: Server;
let app: INestMicroservice;
let client: ClientKafka;
/** What the application's global interceptor does. */
let intercept: (result: Observable<unknown>) => Observable<unknown>;
let beforeRelease: () => Promise<unknown>;
let hasSentRelease: boolean;

async function createTopics(): Promise<void> {
  const admin = new Kafka({ brokers: [broker.url], logLevel: logLevel.NOTHING, retry: { retries: 10 } }).admin();
  const topics = TOPICS.flatMap((topic) => [topic, `${topic}.reply`]);
  await admin.connect();
  await admin.createTopics({ topics: topics.map((topic) => ({ topic })), waitForLeaders: false });
  for (const topic of topics)
    await pollUntil('the topic exists', async () => (await admin.fetchTopicOffsets(topic)).length === 1);
  await admin.disconnect();
}

function createOptions(groupId: string): NonNullable<KafkaOptions['options']> {
  return {
    client: { brokers: [broker.url], logLevel: logLevel.NOTHING },
    consumer: { groupId, maxWaitTimeInMs: 200 },
    producer: { createPartitioner: Partitioners.DefaultPartitioner },
    subscribe: { fromBeginning: true },
  };
}

function delayReleases(backend: LockBackend): LockBackend {
  const acquire = backend.acquire.bind(backend);
  backend.acquire = async (acquisition) => {
    const hold = await acquire(acquisition);
    if (!('release' in hold)) return hold;
    const release = hold.release.bind(hold);
    hold.release = async (how) => {
      await beforeRelease();
      hasSentRelease = true;
      return await release(how);
    };
    return hold;
  };
  return backend;
}

beforeAll(async () => {
  [broker, server] = await Promise.all([startKafka(), startServer('redis')]);
  await createTopics();
  const backend = delayReleases(redis({ url: server.url }));

  @Module({ imports: [LockModule.forRoot({ backend, strict: true })], controllers: [Orders] })
  class AppModule {}

  const transport = { transport: Transport.KAFKA, options: createOptions('orders') } as const;
  app = await NestFactory.createMicroservice(AppModule, { ...transport, logger: false, abortOnError: false });
  app.useGlobalInterceptors({ intercept: (_context, next) => intercept(next.handle()) });
  await app.listen();
  client = new ClientKafka(createOptions('gateway'));
  for (const topic of TOPICS) client.subscribeToResponseOf(topic);
  await client.connect();
}, 4 * TEST_TIMEOUT_MS);
beforeEach(() => {
  intercept = identity;
  beforeRelease = () => Promise.resolve();
  hasSentRelease = false;
});
afterEach(async () => {
  beforeRelease = () => Promise.resolve();
  await app.get(LockService).using(KEY, () => undefined);
  jest.spyOn(ServerKafka.prototype, 'sendMessage').mockRestore();
});
afterAll(async () => {
  await client.close();
  await app.close();
  await Promise.all([broker.stop(), server.stop()]);
});

const request = (topic: string): Promise<unknown[]> => lastValueFrom(client.send(topic, {}).pipe(toArray()));

describe.each(AFFECTED)('the handler %s, whose value precedes the release', (topic) => {
  it('replies with only its value, also if the release is slow', async () => {
    expect(await request(topic)).toEqual(['paid']);

    const send = jest.spyOn(ServerKafka.prototype, 'sendMessage');
    // The release waits until the broker has confirmed the value.
    beforeRelease = async () => {
      await pollUntil('the value is sent', () => Promise.resolve(send.mock.results.length > 0));
      await send.mock.results[0]?.value;
      await setImmediate();
    };

    expect([await request(topic), warnings]).toEqual([['paid'], []]);
  });

  it('waits for the release only on the versions of NestJS that handle a late completion', async () => {
    const completed = new Gate();
    let hadSentRelease: boolean | undefined;
    beforeRelease = () => (IS_BEFORE_NESTJS_12 ? completed.opened : setImmediate());
    intercept = finalize(() => {
      hadSentRelease = hasSentRelease;
      completed.open();
    });

    expect([await request(topic), hadSentRelease]).toEqual([['paid'], !IS_BEFORE_NESTJS_12]);
  });
});

it.each(UNAFFECTED)('replies with only the value of %s, whose reply completes with that value', async (topic) => {
  expect([await request(topic), warnings]).toEqual([['paid'], []]);
});

it('sends the value of a Promise only after the release, on every version', async () => {
  beforeRelease = () => setImmediate();
  intercept = map(() => ({ hasSentRelease }));
  expect(await request('plainValue')).toEqual([{ hasSentRelease: true }]);
});

it.each(['event', 'emitted'])('waits for the release after the event of the handler %s', async (topic) => {
  const handled = new Gate();
  beforeRelease = () => setImmediate();
  intercept = (result) => result.pipe(finalize(() => handled.open()));
  await lastValueFrom(client.emit(topic, {}));
  await handled.opened;
  expect([hasSentRelease, warnings]).toEqual([true, []]);
});

describe('a global interceptor', () => {
  it('receives the value before the release, so what it stores is there for the next holder', async () => {
    const received: object[] = [];
    intercept = (result) =>
      result.pipe(
        tap((value) => received.push({ value, hasSentRelease })),
        first(),
      );
    expect(await request('intercepted')).toEqual(['paid']);
    expect(received).toEqual([{ value: 'paid', hasSentRelease: false }]);
  });

  it('can reply with the first value of an endless Observable, without a warning', async () => {
    intercept = first();
    expect(await request('endless')).toEqual(['paid']);
    expect(warnings).toEqual([]);
  });
});
