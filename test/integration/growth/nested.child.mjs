// Prints the work per call of several kinds of nested calls, for 30 and for 300 calls.
import 'reflect-metadata';
import { concat, firstValueFrom, lastValueFrom, NEVER, Observable, of, tap } from 'rxjs';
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
}
Reflect.defineMetadata('design:returntype', Observable, Tree.prototype, 'descend');
const descriptor = Object.getOwnPropertyDescriptor(Tree.prototype, 'descend');
Object.defineProperty(
  Tree.prototype,
  'descend',
  Reflect.decorate([Locked('tree')], Tree.prototype, 'descend', descriptor),
);
const createTree = (locker) => bindLocks(new Tree(), new LockService(new Map([['default', locker]])));

const repeat = (call) => async (locker, size) => {
  for (let id = 0; id < size; id++) await call(locker, String(id));
  return countOperations();
};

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
  'a subscriber that leaves levels of Observables': async (locker, size) => {
    await firstValueFrom(createTree(locker).descend(size, concat(of(1), NEVER)));
    await locker.using('tree', () => undefined);
    return countOperations();
  },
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
