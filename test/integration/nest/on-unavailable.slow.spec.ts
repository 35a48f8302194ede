import { Controller, Get, type INestApplicationContext, Injectable, type Type } from '@nestjs/common';
import { EventsHandler } from '@nestjs/cqrs';
import { OnEvent } from '@nestjs/event-emitter';
import { EventPattern } from '@nestjs/microservices';
import { Leader, type LockBackendError, Locked, Locker, LockService, memory, UseLock } from 'nestjs-locked';
import { RedisFixture } from '../../support/fixtures/redis.fixture.js';
import { boot, getResultOrCode } from '../../support/nest/application.js';
import type { TcpProxy } from '../../support/proxy/tcp-proxy.js';
import { prepareSettings } from '../../../lib/core/prepared-calls.js';

@Injectable()
class Reports {
  runs = 0;

  @Locked('report:<id>', { onUnavailable: (error: LockBackendError, id: string) => `${id}: ${error.code}` })
  build(id: string): Promise<string> {
    this.runs++;
    return Promise.resolve(id);
  }

  @Locked('clean', { onUnavailable: 'skip', wait: 0 })
  clean(): Promise<number | undefined> {
    return Promise.resolve(++this.runs);
  }
}

describe('onUnavailable on Redis', () => {
  let fixture: RedisFixture;
  let proxy: TcpProxy;
  let app: INestApplicationContext;

  beforeAll(async () => void (fixture = await RedisFixture.start()), 120_000);
  afterAll(() => fixture.stop());

  beforeEach(async () => {
    proxy = await fixture.proxy();
    app = await boot({ providers: [Reports] }, { backend: proxy.url });
  });

  afterEach(async () => {
    await proxy.heal();
    await app.close();
  });

  const takeDown = (): void => {
    proxy.refuse();
    proxy.cut();
  };

  it.each([
    ['is down', takeDown],
    ['does not respond', () => void proxy.blackhole('both')],
  ])('applies without running the method if the server %s', async (_, injectFault) => {
    const reports = app.get(Reports);
    injectFault();
    const manual = app.get(LockService).using(['a', 'b'], { onUnavailable: () => 'fallback' }, () => reports.runs++);
    const results = await Promise.all([reports.build('7'), reports.clean(), manual]);
    expect([results, reports.runs]).toEqual([['7: LOCK_BACKEND', undefined, 'fallback'], 0]);
  });

  it('does not apply to the error of a nested lock, after the work has started', async () => {
    const locks = app.get(LockService);
    const call = locks.using('outer', { onUnavailable: 'skip', lease: '1m' }, async () => {
      takeDown();
      try {
        return await locks.using('inner', { wait: 0 }, () => 'ran');
      } finally {
        await proxy.heal();
      }
    });
    await expect(call).rejects.toMatchObject({ code: 'LOCK_BACKEND', key: 'inner' });
  });

  it('does not apply to a busy lock or a wrong password', async () => {
    await fixture.locker().acquire('clean');
    expect(await getResultOrCode(() => app.get(Reports).clean())).toBe('LOCK_BUSY');
    const url = Object.assign(new URL(fixture.server.url), { password: 'wrong' }).href;
    const call = fixture.locker(url).using('k', { onUnavailable: 'skip' }, () => 'ran');
    await expect(call).rejects.toMatchObject({ code: 'LOCK_BACKEND', transient: false });
  });
});

describe('onUnavailable at startup', () => {
  const skip = { onUnavailable: 'skip' } as const;
  const createHandler = (onMethod: MethodDecorator, onClass: ClassDecorator = Controller()): Type => {
    @onClass
    class Handler {
      @onMethod
      @Locked('k', skip)
      handle(): Promise<void> {
        return Promise.resolve();
      }
    }
    return Handler;
  };

  it.each<[string, Type, string]>([
    ['@EventPattern', createHandler(EventPattern('paid')), 'the event would be lost'],
    ['@OnEvent', createHandler(OnEvent('paid')), 'the event would be lost'],
    ['@EventsHandler', createHandler(() => undefined, EventsHandler()), 'the event would be lost'],
    ['@UseLock', createUseLockHandler(), 'the event would be lost'],
    ["a route, as 'skip'", createHandler(Get()), "must not be 'skip'"],
  ])('is rejected on %s', async (_, handler, message) => {
    const expected = { option: 'onUnavailable', message: expect.stringContaining(message) };
    await expect(boot({ controllers: [handler] })).rejects.toMatchObject(expected);
  });

  function createUseLockHandler(): Type {
    @Controller()
    @UseLock(() => 'k', { onUnavailable: () => undefined })
    class Handler {
      @EventPattern('paid')
      handle(event: string): string {
        return event;
      }
    }
    return Handler;
  }

  it.each<[string, () => unknown]>([
    ['a job', () => createHandler(Locked('job', { once: 'tick', ...skip }) as MethodDecorator)],
    ['a leader', () => createHandler(Leader('feed', skip as object) as MethodDecorator)],
    ['a default', () => new Locker(memory(), skip as object)],
    ['an invalid value', () => prepareSettings(new Locker(memory()), { onUnavailable: 'run' as never })],
  ])('is rejected as the option of %s', (_, create) => {
    expect(create).toThrow(/onUnavailable/);
  });
});
