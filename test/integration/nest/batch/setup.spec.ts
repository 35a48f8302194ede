import { AsyncLocalStorage } from 'node:async_hooks';
import { Controller, Get, Inject, Injectable, type ModuleMetadata, Scope } from '@nestjs/common';
import { REQUEST } from '@nestjs/core';
import { OnEvent } from '@nestjs/event-emitter';
import { EventPattern, MessagePattern } from '@nestjs/microservices';
import { Interval } from '@nestjs/schedule';
import { SubscribeMessage } from '@nestjs/websockets';
import { type KeySource, Locked, type LockModuleOptions, memory, UseLock } from 'nestjs-locked';
import { bindLocks, FakeLocks } from 'nestjs-locked/testing';
import { boot } from '../../../support/nest/application.js';

const BATCH = { transaction: true, batch: 100 };
const nothing: MethodDecorator = () => undefined;

function define(options: object = BATCH, key: KeySource = 'item', other = nothing) {
  const locked = Locked(key, options) as MethodDecorator;
  class Shop {
    readonly runs: (readonly string[])[] = [];
    during = (): void => undefined;

    @other
    @locked
    async sell(_tenant: number, items: readonly string[]): Promise<string[]> {
      this.runs.push(items);
      this.during();
      if (items.includes('bad')) throw new Error('bad item');
      return items.map((item) => item.toUpperCase());
    }
  }
  return Shop;
}

describe('a class', () => {
  it.each([
    [{ batch: 100 }, 'requires `transaction`'],
    [{ ...BATCH, once: 'tick' }, 'cannot be combined with `once`'],
    ...[0, -1, 1.5, Infinity, Number.NaN, '1,000', true, null].map((batch) => [{ ...BATCH, batch }, 'a whole number']),
  ] as [object, string][])('cannot have the options %j', (options, problem) => {
    expect(() => define(options)).toThrow(problem);
  });

  it('cannot have several keys', () => {
    expect(() => define(BATCH, ['a', 'b'])).toThrow('`batch` requires one key');
  });

  it('cannot have the option in @UseLock', () => {
    expect(() => UseLock(() => 'item', BATCH as never)(define({}))).toThrow('only for @Locked');
  });
});

describe('startup', () => {
  /** An imitation of a database that is down. */
  const refuse = () => Promise.reject(new Error('unused'));
  const transactions = { client: {}, transaction: refuse, query: refuse };
  const start = async (metadata: ModuleMetadata, options: LockModuleOptions = {}) => {
    const backend = memory({ singleProcess: true });
    const app = await boot(metadata, { backend, transactions, ...options });
    await app.close();
  };

  it('accepts a singleton', async () => {
    await expect(start({ providers: [define()] })).resolves.toBeUndefined();
  });

  it.each<[object, LockModuleOptions, string]>([
    [BATCH, { strict: false }, 'of Shop.sell is not allowed with `strict: false`'],
    [{ ...BATCH, wait: 0 }, {}, 'requires a `wait` above 0'],
    [BATCH, { wait: 0 }, 'requires a `wait` above 0'],
  ])('refuses %j in a module with %j', async (options, module, problem) => {
    await expect(start({ providers: [define(options)] }, module)).rejects.toThrow(problem);
  });

  it.each(
    Object.entries({
      Get: Get(),
      MessagePattern: MessagePattern('sell'),
      EventPattern: EventPattern('sold'),
      SubscribeMessage: SubscribeMessage('sell'),
      OnEvent: OnEvent('sold'),
      Interval: Interval(1_000),
    }),
  )('refuses a handler with @%s', async (_, handler) => {
    const Shop = define(BATCH, 'item', handler);
    Controller()(Shop);
    await expect(start({ controllers: [Shop] })).rejects.toThrow('Move the method to a service');
  });

  it('refuses a provider that is request-scoped, also through a dependency', async () => {
    const [Scoped, Dependent] = [define(), define()];
    Injectable({ scope: Scope.REQUEST })(Scoped);
    Inject(REQUEST)(Dependent.prototype, 'request');
    for (const provider of [Scoped, Dependent])
      await expect(start({ providers: [provider] })).rejects.toThrow('not allowed in a request-scoped provider');
  });
});

describe('fake locks', () => {
  it('merge calls', async () => {
    const shop = bindLocks(new (define())());
    expect(await Promise.all([shop.sell(1, ['a']), shop.sell(1, ['b'])])).toEqual([['A'], ['B']]);
    expect(shop.runs).toEqual([['a', 'b']]);
  });

  it('refuse `strict: false`, as the module does', async () => {
    const shop = bindLocks(new (define())(), new FakeLocks({ strict: false }));
    await expect(shop.sell(1, ['a'])).rejects.toThrow('is not allowed with `strict: false`');
  });

  it('never repeat a run', async () => {
    const shop = bindLocks(new (define())());
    const outcomes = await Promise.allSettled([shop.sell(1, ['a']), shop.sell(1, ['bad'])]);
    expect(outcomes).toMatchObject([{ reason: { message: 'bad item' } }, { reason: { message: 'bad item' } }]);
    expect(shop.runs).toEqual([['a', 'bad']]);
  });

  it('refuse a key function that returns several keys', async () => {
    const shop = bindLocks(new (define(BATCH, () => ['a', 'b']))());
    await expect(shop.sell(1, ['a'])).rejects.toThrow('`batch` requires one key');
  });

  it('do not pass the context that one run has entered to the next', async () => {
    const [shop, tenant] = [bindLocks(new (define())(), new FakeLocks()), new AsyncLocalStorage<string>()];
    const seen: unknown[] = [];
    shop.during = () => {
      seen.push(tenant.getStore());
      tenant.enterWith('first');
    };
    for (const item of ['a', 'b']) await shop.sell(1, [item]);
    expect(seen).toEqual([undefined, undefined]);
  });
});
