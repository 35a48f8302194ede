import { Readable } from 'node:stream';
import { finished } from 'node:stream/promises';
import { Injectable } from '@nestjs/common';
import { Test, type TestingModule } from '@nestjs/testing';
import {
  defer,
  firstValueFrom,
  from,
  lastValueFrom,
  NEVER,
  Observable,
  of,
  Subject,
  switchMap,
  take,
  toArray,
} from 'rxjs';
import { currentLease, findCurrentLease, Locked, LockModule, LockService, memory } from 'nestjs-locked';
import { allowWarnings } from '../../support/allow-warnings.js';
import { nextRefusal } from '../../support/nest/refusal.js';

/** These aliases hide the return type from the decorator. */
type Hidden<T> = Observable<T>;
type HiddenPromise<T> = Promise<T>;

@Injectable()
class Feeds {
  readonly source = new Subject<string>();
  calls = 0;

  @Locked('feed:<id>')
  watch(id: string): Observable<string> {
    this.calls++;
    currentLease(`feed:${id}`).assertHeld();
    return this.source;
  }

  @Locked('feed:<id>')
  watchLater(id: string): Promise<Observable<string>> {
    return Promise.resolve(defer(() => of(currentLease(`feed:${id}`).key)));
  }

  @Locked('feed:<id>')
  undeclared(id: string): Hidden<string> {
    return defer(() => of(currentLease(`feed:${id}`).key));
  }

  @Locked('feed:<id>')
  undeclaredPromise(id: string, work?: () => unknown): HiddenPromise<string> {
    work?.();
    return Promise.resolve(currentLease(`feed:${id}`).key);
  }

  @Locked('feed:1', { wait: 0, onBusy: 'skip' })
  skips(): Observable<string> {
    return of('worked');
  }

  @Locked('feed:1', { wait: 0, onBusy: (busy) => busy.code })
  fallsBack(): Observable<string> {
    return of('worked');
  }

  counted = 0;

  @Locked('feed:1')
  counts(): Observable<number> {
    const numbers = function* (this: Feeds): Generator<number> {
      while (this.counted < 1_000) yield this.counted++;
    };
    return from(numbers.call(this));
  }

  @Locked('feed:1')
  fails(): Observable<never> {
    throw new Error('no source');
  }

  @Locked('short', { maxHold: 1 })
  loses(): Observable<never> {
    return NEVER;
  }

  @Locked('short', { maxHold: 1 })
  losesStream(): Promise<Readable> {
    return Promise.resolve(new Readable({ read: () => undefined }));
  }

  @Locked('feed:1')
  stream(): Promise<Readable> {
    return Promise.resolve(Readable.from(['a', 'b']));
  }
}

describe('a @Locked method that returns an Observable', () => {
  let app: TestingModule;
  let feeds: Feeds;
  let locks: LockService;
  const isFree = async (): Promise<boolean> => {
    const lease = await locks.tryAcquire('feed:1');
    await lease?.release();
    return lease !== undefined;
  };
  const waitUntilFree = () => locks.using('feed:1', { wait: '4s' }, () => true);
  /** Subscribes, and waits until the method has been called with the lock held. */
  const subscribe = async () => {
    const received: unknown[] = [];
    const callsBefore = feeds.calls;
    const subscription = feeds.watch('1').subscribe({
      next: (value) => received.push(value),
      error: (error: Error) => received.push(error.message),
      complete: () => received.push('completed'),
    });
    for (let i = 0; feeds.calls === callsBefore && i < 1e4; i++) await Promise.resolve();
    return { seen: received, subscription };
  };

  beforeEach(async () => {
    const imports = [LockModule.forRoot({ backend: memory() })];
    app = await Test.createTestingModule({ imports, providers: [Feeds] }).compile();
    feeds = app.get(Feeds);
    locks = app.get(LockService);
  });
  afterEach(() => app.close());

  it('acquires no lock and is not called until there is a subscriber', async () => {
    feeds.watch('1');
    expect(await isFree()).toBe(true);
    expect(feeds.calls).toBe(0);
  });

  it('emits an invalid key error only after subscribe() has returned', async () => {
    const error = await new Promise<unknown>((resolve, reject) => {
      const subscription = feeds.watch('').subscribe({
        next: reject,
        error: (refused: unknown) => {
          subscription.unsubscribe();
          resolve(refused);
        },
      });
    });
    expect(error).toMatchObject({ code: 'LOCK_KEY' });
  });

  it('keeps the lock until completion', async () => {
    const { seen: received } = await subscribe();
    feeds.source.next('a');
    expect(await isFree()).toBe(false);
    feeds.source.next('b');
    feeds.source.complete();
    await waitUntilFree();
    expect(received).toEqual(['a', 'b', 'completed']);
    expect(findCurrentLease()).toBeUndefined();
  });

  it('stops a synchronous source as soon as the subscriber unsubscribes', async () => {
    expect(await lastValueFrom(feeds.counts().pipe(take(3)))).toBe(2);
    await waitUntilFree();
    expect(feeds.counted).toBeLessThan(10);
  });

  it('keeps the lock until an error, and passes it on unchanged', async () => {
    const { seen: received } = await subscribe();
    expect(await isFree()).toBe(false);
    feeds.source.error(new Error('broken'));
    await waitUntilFree();
    expect(received).toEqual(['broken']);
    await expect(lastValueFrom(feeds.fails())).rejects.toThrow('no source');
    await waitUntilFree();
  });

  it('releases the lock, or stops waiting for it, when the subscriber unsubscribes', async () => {
    const { seen: received, subscription } = await subscribe();
    const waiting = feeds.watch('1').subscribe();
    expect(await isFree()).toBe(false);
    const refused = nextRefusal();
    waiting.unsubscribe();
    expect(await refused).toBe('LOCK_ABORTED');
    subscription.unsubscribe();
    await waitUntilFree();
    expect(feeds.source.observed).toBe(false);
    expect(received).toEqual([]);
    expect(feeds.calls).toBe(1);
  });

  it('acquires the lock separately for each subscription', async () => {
    const feed = feeds.watch('1');
    const first = firstValueFrom(feed);
    const second = lastValueFrom(feed.pipe(toArray()));
    const waitForCalls = async (times: number) => {
      for (let i = 0; feeds.calls < times && i < 1e4; i++) await Promise.resolve();
      expect(feeds.calls).toBe(times);
    };
    await waitForCalls(1);
    expect(await isFree()).toBe(false);
    feeds.source.next('for the first');
    expect(await first).toBe('for the first');
    await waitForCalls(2);
    expect(await isFree()).toBe(false);
    feeds.source.next('for the second');
    feeds.source.complete();
    expect(await second).toEqual(['for the second']);
    await waitUntilFree();
  });

  it('works as an Observable or a Promise when its return type is not declared', async () => {
    const observed = feeds.undeclared('1');
    expect(await lastValueFrom(of(1).pipe(switchMap(() => feeds.undeclared('1'))))).toBe('feed:1');
    expect(await lastValueFrom(observed.pipe(toArray()))).toEqual(['feed:1']);
    expect(await lastValueFrom(await (feeds.undeclared('1') as unknown as Promise<Observable<string>>))).toBe('feed:1');
    expect(await feeds.undeclaredPromise('1')).toBe('feed:1');
    let ran = false;
    void feeds.undeclaredPromise('2', () => (ran = true));
    await locks.using('feed:2', () => undefined);
    expect(ran).toBe(true);
  });

  it('locks each subscription to an Observable that is returned in a Promise', async () => {
    allowWarnings(/The Observable of Feeds\.watchLater runs under a new lease/);
    const later = await feeds.watchLater('1');
    expect(await isFree()).toBe(true);
    expect(await lastValueFrom(later)).toBe('feed:1');
    await waitUntilFree();
  });

  it('completes without a value, or emits the result of onBusy, when the lock is busy', async () => {
    const lease = await locks.acquire('feed:1');
    expect(await lastValueFrom(feeds.skips(), { defaultValue: 'nothing' })).toBe('nothing');
    expect(await lastValueFrom(feeds.fallsBack())).toBe('LOCK_BUSY');
    await lease.release();
    expect(await lastValueFrom(feeds.skips())).toBe('worked');
  });

  it('is stopped when its lease is lost', async () => {
    await expect(lastValueFrom(feeds.loses())).rejects.toMatchObject({ code: 'LOCK_LOST', reason: 'maxHold' });
  });

  it('keeps the lock for a stream in a Promise, and destroys the stream when the lease is lost', async () => {
    const stream = await feeds.stream();
    expect(await isFree()).toBe(false);
    expect(await stream.toArray()).toEqual(['a', 'b']);
    await waitUntilFree();
    await expect(finished(await feeds.losesStream())).rejects.toMatchObject({ code: 'LOCK_LOST' });
  });
});
