import { once } from 'node:events';
import { type DynamicModule, Injectable, Module, Scope } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { Leader, type LeaderOptions, type Lease, LockModule, LockService, memory } from 'nestjs-locked';
import { captureWarnings } from '../../support/capture-warnings.js';
import { pollUntil } from '../../support/timing/poll-until.js';

const events: string[] = [];

@Injectable()
class Feed {
  @Leader('feed')
  async follow(lease: Lease): Promise<void> {
    events.push(`started with ${lease.key}`);
    if (!lease.signal.aborted) await once(lease.signal, 'abort');
    lease.assertHeld();
    events.push('stopped');
  }
}

/** Overrides the leader method without @Leader, so the override must never be called. */
@Injectable()
class QuietFeed extends Feed {
  override async follow(): Promise<void> {
    events.push('never');
    return Promise.resolve();
  }
}

@Injectable({ scope: Scope.REQUEST })
class RequestScopedFeed extends Feed {}

@Module({})
class Root {}

function createRootModule(...providers: (new () => unknown)[]): DynamicModule {
  const backend = memory({ singleProcess: true });
  // LockModule is imported twice, but the leader method must start only once.
  return { module: Root, imports: [1, 2].map(() => LockModule.forRoot({ backend })), providers };
}

describe('@Leader', () => {
  const warnings = captureWarnings();

  beforeEach(() => events.splice(0));

  it('leads from startup to shutdown, and holds the key until the method returns', async () => {
    const app = await NestFactory.createApplicationContext(createRootModule(Feed, QuietFeed), { logger: false });
    const locks = app.get(LockService);
    await pollUntil('the application is the leader', () => Promise.resolve(locks.leads('feed')));
    expect(await locks.tryAcquire('feed')).toBeUndefined();
    await app.close();
    expect(events).toEqual(['started with feed', 'stopped']);
    expect(warnings).toEqual([]);
  });

  it('does not take part in the election if it is disabled', async () => {
    @Injectable()
    class DisabledFeed extends Feed {
      @Leader('feed', { disabled: true })
      override follow(lease: Lease): Promise<void> {
        return super.follow(lease);
      }

      @Leader('news', { disabled: false })
      followNews(lease: Lease): Promise<void> {
        return super.follow(lease);
      }
    }
    const app = await NestFactory.createApplicationContext(createRootModule(DisabledFeed), { logger: false });
    await pollUntil('the enabled method leads', () => Promise.resolve(app.get(LockService).leads('news')));
    await app.close();
    expect(events).toEqual(['started with news', 'stopped']);
  });

  it('rejects a request-scoped class at startup', async () => {
    const starting = NestFactory.createApplicationContext(createRootModule(RequestScopedFeed), {
      logger: false,
      abortOnError: false,
    });
    await expect(starting).rejects.toThrow(/RequestScopedFeed\.follow is a @Leader, but its class is request-scoped/);
  });

  it.each([
    ['sku:<id>', {}, /cannot contain placeholders/],
    ['feed', { wait: '1s' } as LeaderOptions, /`wait` is unknown/],
    ['feed', { disabled: 'off' } as unknown as LeaderOptions, /`disabled` must be true or false/],
    ['', {}, /must not be empty/],
  ])('rejects @Leader(%j, %j) when the class is defined', (key, options, message) => {
    const define = () => {
      class Invalid {
        @Leader(key, options)
        async follow(): Promise<void> {
          return Promise.resolve();
        }
      }
      return Invalid;
    };
    expect(define).toThrow(message);
  });
});
