import { once } from 'node:events';
import { type DynamicModule, Injectable, Module, Scope } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { Leader, type LeaderOptions, type Lease, LockModule, LockService, memory } from 'nestjs-locked';
import { askUntil } from '../../support/timing/ask-until.js';

const heard: string[] = [];

@Injectable()
class Feed {
  @Leader('feed')
  async follow(lease: Lease): Promise<void> {
    heard.push(`begins with ${lease.key}`);
    if (!lease.signal.aborted) await once(lease.signal, 'abort');
    lease.assertHeld();
    heard.push('ends');
  }
}

/** Inherits the role; another method of the same name has none. */
@Injectable()
class QuietFeed extends Feed {
  override async follow(): Promise<void> {
    heard.push('never');
    return Promise.resolve();
  }
}

@Injectable({ scope: Scope.REQUEST })
class FeedOfRequest extends Feed {}

@Module({})
class Root {}

function application(...providers: (new () => unknown)[]): DynamicModule {
  const backend = memory({ singleProcess: true });
  // Twice: the role is one all the same.
  return { module: Root, imports: [1, 2].map(() => LockModule.forRoot({ backend })), providers };
}

describe('@Leader', () => {
  beforeEach(() => heard.splice(0));

  it('leads from boot to shutdown, and keeps the key until it has ended', async () => {
    const app = await NestFactory.createApplicationContext(application(Feed, QuietFeed), { logger: false });
    const locks = app.get(LockService);
    await askUntil('it leads', () => Promise.resolve(locks.leads('feed')));
    expect(await locks.tryAcquire('feed')).toBeUndefined();
    await app.close();
    expect(heard).toEqual(['begins with feed', 'ends']);
  });

  it('is refused where nobody could call it', async () => {
    const starting = NestFactory.createApplicationContext(application(FeedOfRequest), {
      logger: false,
      abortOnError: false,
    });
    await expect(starting).rejects.toThrow(/FeedOfRequest\.follow is a @Leader, but its class is made anew/);
  });

  it.each([
    ['sku:<id>', {}, /plain text/],
    ['feed', { wait: '1s' } as LeaderOptions, /`wait` is unknown/],
    ['', {}, /must not be empty/],
  ])('@Leader(%j, %j) is refused when the class is defined', (key, options, message) => {
    const define = () => {
      class Refused {
        @Leader(key, options)
        async follow(): Promise<void> {
          return Promise.resolve();
        }
      }
      return Refused;
    };
    expect(define).toThrow(message);
  });
});
