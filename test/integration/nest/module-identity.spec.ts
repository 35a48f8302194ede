// NestJS 10 identifies a dynamic module by its JSON. Later versions do that only with 'deep-hash'.
import { jest } from '@jest/globals';
import { type DynamicModule, Module, type Type } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { drizzle } from 'drizzle-orm/mysql2';
import { int, mysqlTable } from 'drizzle-orm/mysql-core';
import { LockModule, type LockModuleOptions, LockService, memory } from 'nestjs-locked';
import { drizzleTransactions } from 'nestjs-locked/fencing';
import { getResultOrCode } from '../../support/nest/application.js';
import { IS_NESTJS_10 } from '../../support/nestjs-version.js';

function start(imports: (Type | DynamicModule)[], options: { moduleIdGeneratorAlgorithm?: 'deep-hash' } = {}) {
  @Module({ imports })
  class Root {}
  return NestFactory.createApplicationContext(Root, { logger: false, abortOnError: false, ...options });
}

describe('NestJS does not serialise the options of forRoot(), which takes seconds if they hold a large client', () => {
  it.each<[string, (toJSON: () => void) => LockModuleOptions]>([
    [
      'in `transactions`',
      (toJSON) => {
        const db = drizzle.mock({ schema: { items: mysqlTable('items', { id: int() }) }, mode: 'default' });
        return { backend: 'memory:', transactions: drizzleTransactions(Object.assign(db, { toJSON })) };
      },
    ],
    ['in `backend`', (toJSON) => ({ backend: Object.assign(memory(), { toJSON }) })],
    ['in `backends`', (toJSON) => ({ backends: { default: Object.assign(memory(), { toJSON }) } })],
  ])('%s', async (_name, createOptions) => {
    const toJSON = jest.fn();
    const app = await start([LockModule.forRoot(createOptions(toJSON))]);
    await app.close();
    expect(toJSON).not.toHaveBeenCalled();
  });
});

describe("with 'deep-hash', two imports of forRoot()", () => {
  /** Makes a nested call with one key through both imports. */
  async function nestCalls(outerOptions: LockModuleOptions, innerOptions: LockModuleOptions) {
    const features = Object.entries({ outer: outerOptions, inner: innerOptions }).map(([name, options]) => {
      const imports = [LockModule.forRoot({ ...options, isGlobal: false })];
      @Module({ imports, providers: [{ provide: name, useExisting: LockService }] })
      class Feature {}
      return Feature;
    });
    const app = await start(features, { moduleIdGeneratorAlgorithm: 'deep-hash' });
    const [outer, inner] = [app.get<LockService>('outer'), app.get<LockService>('inner')];
    const isJoined = await getResultOrCode(() =>
      outer.using('key', (first) => inner.using('key', { wait: 0 }, (second) => second.signal === first.signal)),
    );
    await app.close();
    return { isMerged: outer === inner, isJoined };
  }

  it('share their locks if the options are equal', async () => {
    const outcome = await nestCalls({ backend: 'memory:' }, { backend: 'memory:' });
    expect(outcome).toEqual({ isMerged: !IS_NESTJS_10, isJoined: true });
  });

  it('are merged if only their backend objects differ, except on NestJS 10', async () => {
    const strict = { allow: ['module-separate-memory'] };
    const createOptions = () => ({ backend: memory({ singleProcess: true }), strict });
    const outcome = await nestCalls(createOptions(), createOptions());
    expect(outcome).toEqual({ isMerged: !IS_NESTJS_10, isJoined: !IS_NESTJS_10 });
  });

  it('stay separate if the options differ', async () => {
    const outcome = await nestCalls({ backend: 'memory:', namespace: 'a' }, { backend: 'memory:', namespace: 'b' });
    expect(outcome).toEqual({ isMerged: false, isJoined: false });
  });
});
