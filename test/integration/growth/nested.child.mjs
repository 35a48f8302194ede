// Prints the work per call of several kinds of nested calls, for 30 and for 300 calls.
import 'reflect-metadata';
import { concat, concatAll, defer, firstValueFrom, lastValueFrom, NEVER, Observable, of, tap } from 'rxjs';
import { Locked, Locker, LockService, memory } from 'nestjs-locked';
import { bindLocks } from 'nestjs-locked/testing';
import { countOperations } from './meter.mjs';

async function nest(locker, [key, ...inner]) {
  if (key !== undefined) await locker.using(key, () => nest(locker, inner));
}

class Tree {
  descend(levels, source) {
    return levels > 1 ? this.descend(levels - 1, source) : source;
  }

  async prepare(levels, source) {
    return levels > 1 ? await this.prepare(levels - 1, source) : source;
  }

  async subscribeToNext(levels) {
    return levels > 1 ? defer(async () => await lastValueFrom(await this.subscribeToNext(levels - 1))) : of(1);
  }
}

for (const [name, returnType] of Object.entries({ descend: Observable, prepare: Promise, subscribeToNext: Promise })) {
  Reflect.defineMetadata('design:returntype', returnType, Tree.prototype, name);
  const descriptor = Object.getOwnPropertyDescriptor(Tree.prototype, name);
  Object.defineProperty(Tree.prototype, name, Reflect.decorate([Locked('tree')], Tree.prototype, name, descriptor));
}

const createTree = (locker) => bindLocks(new Tree(), new LockService(new Map([['default', locker]])));

const repeat = (call) => async (locker, size) => {
  for (let id = 0; id < size; id++) await call(locker, String(id));
  return countOperations();
};

/** Counts until all levels have released the key. */
const recurse = (run) => async (locker, size) => {
  await run(createTree(locker), size);
  await locker.using('tree', () => undefined);
  return countOperations();
};

const endless = concat(of(1), NEVER);

const USES = {
  'holders that share an inner key': repeat((locker, id) => nest(locker, [id, 'shared'])),
  'holders that share a key between two of their own': repeat((locker, id) => nest(locker, [id, 'shared', `in:${id}`])),
  'key lists that share their first key': repeat((locker, id) => locker.using(['a', `b:${id}`], () => undefined)),
  'levels on one key': async (locker, size) => {
    const descend = async (levels) => {
      if (levels > 0) await locker.using('tree', async () => await descend(levels - 1));
    };

    await descend(size);
    return countOperations();
  },
  'levels on new keys': async (locker, size) => {
    await nest(
      locker,
      Array.from({ length: size }, (_, id) => String(id)),
    );
    return countOperations();
  },
  'a value that passes through levels of Observables': async (locker, size) => {
    let operations;
    const values = createTree(locker).descend(size, of(1).pipe(tap(countOperations)));
    await lastValueFrom(values.pipe(tap(() => (operations = countOperations()))));
    return operations;
  },
  'a subscriber that leaves levels of Observables': recurse((tree, size) =>
    firstValueFrom(tree.descend(size, endless)),
  ),
  'levels of Observables': recurse((tree, size) => lastValueFrom(tree.descend(size, of(1)))),
  'levels that resolve to an Observable': recurse(
    async (tree, size) => await lastValueFrom(await tree.prepare(size, of(1))),
  ),
  'levels that resolve to an Observable, which the subscriber leaves': recurse(
    async (tree, size) => await firstValueFrom(await tree.prepare(size, endless)),
  ),
  'levels that resolve to an Observable, which nobody subscribes to': recurse((tree, size) =>
    tree.prepare(size, of(1)),
  ),
  'levels that resolve to an Observable, which calls the next level': recurse(
    async (tree, size) => await lastValueFrom(await tree.subscribeToNext(size)),
  ),
  'a subscriber that leaves levels of Observables above one that a method resolves to': recurse((tree, size) => {
    const lowest = defer(() => tree.prepare(1, endless)).pipe(concatAll());
    return firstValueFrom(tree.descend(size, lowest));
  }),
};

const results = {};
for (const [name, use] of Object.entries(USES)) {
  for (const size of [30, 300]) {
    const locker = new Locker(memory(), { lease: '1h', wait: '1h', heartbeat: false, checkOrder: true });
    countOperations();
    (results[name] ??= []).push((await use(locker, size)) / size);
    await locker.close();
  }
}
console.log(JSON.stringify(results));
