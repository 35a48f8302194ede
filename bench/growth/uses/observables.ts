import { Injectable } from '@nestjs/common';
import { Locked } from 'nestjs-locked';
import { concat, defer, firstValueFrom, lastValueFrom, NEVER, Observable, of, range } from 'rxjs';
import { type Trial, use, type Use, type Uses } from '../trial.js';

type Ending = 'complete' | 'never';

function emitOne(ending: Ending): Observable<number> {
  return ending === 'complete' ? of(1) : concat(of(1), NEVER);
}

@Injectable()
class Feeds {
  @Locked('feed:<id>')
  emit(id: number, count: number): Observable<number> {
    return range(id, count);
  }

  @Locked('feed:<id>')
  prepare(id: number): Promise<Observable<number>> {
    return Promise.resolve(of(id));
  }

  @Locked('tree')
  descend(levels: number, ending: Ending = 'complete'): Observable<number> {
    return levels > 1 ? this.descend(levels - 1, ending) : emitOne(ending);
  }

  @Locked('tree', { reentrant: true })
  awaitLevel(levels: number): Observable<number> {
    return levels > 1 ? defer(() => lastValueFrom(this.awaitLevel(levels - 1))) : of(1);
  }

  @Locked('tree')
  async prepareLevel(levels: number, ending: Ending = 'complete'): Promise<Observable<number>> {
    return levels > 1 ? await this.prepareLevel(levels - 1, ending) : emitOne(ending);
  }
}

function withFeeds(size: number, run: (trial: Trial, feeds: Feeds) => Promise<unknown>): Use {
  return use(size, async (trial) => await run(trial, await trial.provide(Feeds)));
}

export const OBSERVABLE_USES: Uses = {
  'n values': withFeeds(10_000, (t, feeds) => t.measure(() => lastValueFrom(feeds.emit(0, t.n)))),
  'n subscribers of one key': withFeeds(100, (t, feeds) => t.atOnce(() => lastValueFrom(feeds.emit(0, 1)))),
  'n subscribers of different keys': withFeeds(100, (t, feeds) =>
    t.atOnce((_, id) => lastValueFrom(feeds.emit(id, 1))),
  ),
  'n methods that resolve to one': withFeeds(100, (t, feeds) =>
    t.atOnce(async (_, id) => await lastValueFrom(await feeds.prepare(id))),
  ),
  'n levels': withFeeds(100, (t, feeds) => t.measure(() => lastValueFrom(feeds.descend(t.n)))),
  'n levels that the subscriber leaves': withFeeds(100, (t, feeds) =>
    t.measure(async () => {
      await firstValueFrom(feeds.descend(t.n, 'never'));
      // This call waits until all levels have ended.
      await lastValueFrom(feeds.descend(1));
    }),
  ),
  'n levels that each await the next': withFeeds(100, (t, feeds) =>
    t.measure(() => lastValueFrom(feeds.awaitLevel(t.n))),
  ),
  'n levels that each resolve to one': withFeeds(100, (t, feeds) =>
    t.measure(async () => await lastValueFrom(await feeds.prepareLevel(t.n))),
  ),
  'n levels that each resolve to one, which the subscriber leaves': withFeeds(100, (t, feeds) =>
    t.measure(async () => {
      await firstValueFrom(await feeds.prepareLevel(t.n, 'never'));
      // This call waits until all levels have ended.
      await lastValueFrom(feeds.descend(1));
    }),
  ),
};
