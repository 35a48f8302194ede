import { Injectable, type INestApplicationContext } from '@nestjs/common';
import { currentLease, Locked, LockService, memory } from 'nestjs-locked';
import {
  concat,
  concatMap,
  defer,
  finalize,
  firstValueFrom,
  lastValueFrom,
  map,
  NEVER,
  Observable,
  of,
  range,
  take,
  tap,
  throwError,
  timer,
  toArray,
} from 'rxjs';
import { boot } from '../../support/nest/application.js';
import { pollUntil } from '../../support/timing/poll-until.js';

/** More than the call stack has room for. */
const LEVELS = 1_500;

type Source = Observable<number>;

@Injectable()
class Tree {
  @Locked('tree')
  direct(levels: number, source: Source): Observable<number> {
    return levels > 1 ? this.direct(levels - 1, source) : source;
  }

  @Locked('tree')
  undeclared(levels: number, source: Source): Source {
    return levels > 1 ? this.undeclared(levels - 1, source) : source;
  }

  @Locked('tree')
  delayed(levels: number, source: Source): Observable<number> {
    return levels > 1 ? timer(0).pipe(concatMap(() => this.delayed(levels - 1, source))) : source;
  }

  @Locked('tree')
  async resolved(levels: number, source: Source): Promise<Observable<number>> {
    return levels > 1 ? await this.resolved(levels - 1, source) : source;
  }

  @Locked('node:<levels>')
  ownKeys(levels: number, source: Source): Observable<number> {
    return levels > 1 ? this.ownKeys(levels - 1, source) : source;
  }

  @Locked('tree')
  doubled(levels: number, source: Source): Observable<number> {
    const values = levels > 1 ? this.doubled(levels - 1, source) : source;
    return levels % 250 === 0 ? values.pipe(concatMap((value) => [2 * value, 2 * value + 1])) : values;
  }

  @Locked('tree')
  expanded(levels: number, source: Source): Observable<number> {
    const values = levels > 1 ? this.expanded(levels - 1, source) : of(0);
    return levels === 2 ? values.pipe(concatMap(() => source)) : values;
  }

  @Locked('tree')
  checked(levels: number): Observable<number> {
    const values = levels > 1 ? this.checked(levels - 1) : of(0);
    return values.pipe(map((count) => count + Number(currentLease('tree').state === 'held')));
  }
}

describe('a recursion through Observables', () => {
  let app: INestApplicationContext;
  let tree: Tree;

  beforeEach(async () => {
    app = await boot({ providers: [Tree] }, { backend: memory(), lease: '5m', wait: '5m' });
    tree = app.get(Tree);
  });
  afterEach(() => app.close());

  async function expectReleased(): Promise<void> {
    const locks = app.get(LockService);
    await pollUntil('no key is held', async () => (await locks.list()).locks.length === 0);
  }

  describe.each(['direct', 'undeclared', 'delayed', 'resolved', 'ownKeys'] as const)('with the method %s', (method) => {
    const startResolved = (source: Source): Source =>
      defer(() => tree.resolved(LEVELS, source)).pipe(concatMap((values) => values));
    const start = (source: Source): Source =>
      method === 'resolved' ? startResolved(source) : tree[method](LEVELS, source);

    it('delivers all values in order, and releases its keys', async () => {
      expect(await lastValueFrom(start(range(1, 3)).pipe(toArray()))).toEqual([1, 2, 3]);
      await expectReleased();
    }, 120_000);

    it('stops the source and releases its keys when the subscriber leaves', async () => {
      let isStopped = false;
      const source = concat(of(1), NEVER).pipe(finalize(() => (isStopped = true)));

      expect(await firstValueFrom(start(source))).toBe(1);
      expect(isStopped).toBe(true);
      await expectReleased();
    }, 120_000);
  });

  it('delivers an error after the values before it', async () => {
    const [error, seen] = [new Error('The leaf has failed.'), [] as number[]];
    const source = concat(
      range(1, 2),
      throwError(() => error),
    );

    await expect(lastValueFrom(tree.direct(LEVELS, source).pipe(tap((value) => seen.push(value))))).rejects.toBe(error);
    expect(seen).toEqual([1, 2]);
    await expectReleased();
  }, 120_000);

  it('stops a synchronous source after the last value that the subscriber takes', async () => {
    const emitted: number[] = [];
    const source = range(1, 100).pipe(tap((value) => emitted.push(value)));

    await lastValueFrom(tree.direct(LEVELS, source).pipe(take(2)));
    expect(emitted).toEqual([1, 2]);
  }, 120_000);

  it.each([30, 100])('passes each value of an operator through %i levels before the next is made', async (levels) => {
    const steps: string[] = [];
    const log = (step: string) => tap<number>((value) => steps.push(`${step} ${String(value)}`));

    await lastValueFrom(tree.expanded(levels, range(1, 100).pipe(log('made'))).pipe(log('received'), take(2)));
    expect(steps).toEqual(['made 1', 'received 1', 'made 2', 'received 2']);
  });

  it('keeps the order if levels emit several values for one', async () => {
    const values = await lastValueFrom(tree.doubled(LEVELS, range(0, 2)).pipe(toArray()));
    expect(values).toEqual(Array.from({ length: 128 }, (_, i) => i));
  }, 120_000);

  it('runs the operators of every level under the lock', async () => {
    expect(await lastValueFrom(tree.checked(LEVELS))).toBe(LEVELS);
  }, 120_000);
});
