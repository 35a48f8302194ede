// Locked calls in the operators of an Observable, on the key that the Observable holds.

import { setImmediate } from 'node:timers/promises';
import { Controller, type INestApplicationContext, Injectable } from '@nestjs/common';
import { type ClientProxy, ClientProxyFactory, MessagePattern, Transport } from '@nestjs/microservices';
import { Test } from '@nestjs/testing';
import { currentLease, Locked, LockService } from 'nestjs-locked';
import { concatAll, concatMap, defer, last, lastValueFrom, Observable, range, take, toArray } from 'rxjs';
import { captureWarnings } from '../../support/capture-warnings.js';
import { freePorts } from '../../support/free-ports.js';
import { boot } from '../../support/nest/application.js';

@Injectable()
class Account {
  updates = 0;

  @Locked('account')
  feed(count = 10): Observable<void> {
    return range(count).pipe(concatMap(() => this.update()));
  }

  @Locked('account')
  async feedLater(): Promise<Observable<void>> {
    await setImmediate();
    return range(10).pipe(concatMap(() => this.update()));
  }

  @Locked('account')
  feedAndSave(): Observable<void> {
    return range(10).pipe(concatMap(() => this.save()));
  }

  @Locked('account')
  save(): Promise<void> {
    return this.update();
  }

  @Locked('account', { reentrant: true })
  saveBeside(): Promise<void> {
    return this.update();
  }

  @Locked('account', { wait: 50 })
  markPaid(): Promise<string> {
    return Promise.resolve('paid');
  }

  @Locked('account')
  payInOperator(client: ClientProxy): Observable<string> {
    return client.send('charge', 1).pipe(concatMap(() => this.markPaid()));
  }

  @Locked('account')
  async payWithAwait(client: ClientProxy): Promise<string> {
    await lastValueFrom(client.send('charge', 1));
    return await this.markPaid();
  }

  private async update(): Promise<void> {
    const { updates } = this;
    await setImmediate();
    this.updates = updates + 1;
  }
}

const warnings = captureWarnings();
let app: INestApplicationContext;
let account: Account;

beforeEach(async () => {
  app = await boot({ providers: [Account] }, { backend: 'memory:', strict: true });
  account = app.get(Account);
});
afterEach(() => app.close());

describe('a locked call in the subscriber of a locked Observable', () => {
  const saveEach = concatMap(() => account.save());

  it.each([
    ['an Observable', () => account.feed()],
    ['an Observable with only two values', () => account.feed(2)],
    ['a Promise of an Observable', () => defer(() => account.feedLater()).pipe(concatAll())],
  ])('causes one warning if it runs beside %s', async (_, feed) => {
    await lastValueFrom(feed().pipe(saveEach));
    expect(warnings).toEqual([
      expect.stringMatching(/joined by Account\.save in the subscriber .*toArray\(\), concatAll\(\)/),
    ]);
  });

  it('causes the warning after many ordinary nested calls of its method', async () => {
    for (let i = 0; i < 20; i++) await lastValueFrom(account.feedAndSave());
    await lastValueFrom(account.feed().pipe(saveEach));
    expect(warnings).toHaveLength(1);
  });

  it('still joins the lease', async () => {
    const joinAtOnce = concatMap(() => {
      const { token } = currentLease();
      return app.get(LockService).using('account', { wait: 0 }, (lease) => lease.token === token);
    });
    expect(await lastValueFrom(account.feed().pipe(joinAtOnce, take(1)))).toBe(true);
  });

  it.each([
    ['after toArray()', 20, () => account.feed().pipe(toArray(), concatAll(), saveEach)],
    ['after last()', 11, () => account.feed().pipe(last(), saveEach)],
    ['after the only value', 2, () => account.feed(1).pipe(saveEach)],
    ['as a step of the Observable itself', 10, () => account.feedAndSave()],
  ])('loses no update and causes no warning %s', async (_, updates, run) => {
    await lastValueFrom(run());
    expect(account.updates).toBe(updates);
    expect(warnings).toEqual([]);
  });

  it.each([
    ['with `reentrant: true`', () => account.saveBeside()],
    ['on another key', () => app.get(LockService).using('audit', () => undefined)],
  ])('causes no warning %s', async (_, call) => {
    await lastValueFrom(account.feed().pipe(concatMap(call)));
    expect(warnings).toEqual([]);
  });
});

it('explains the timeout of a nested call in an operator after client.send(), which `await` avoids', async () => {
  @Controller()
  class Payments {
    @MessagePattern('charge')
    charge(): string {
      return 'charged';
    }
  }
  const [port] = await freePorts(1);
  const tcp = { transport: Transport.TCP as const, options: { host: '127.0.0.1', port: port! } };
  const service = (await Test.createTestingModule({ controllers: [Payments] }).compile()).createNestMicroservice(tcp);
  await service.listen();
  const client = ClientProxyFactory.create(tcp);
  try {
    // The socket keeps the async context of the first call.
    expect(await account.payWithAwait(client)).toBe('paid');
    await expect(lastValueFrom(account.payInOperator(client))).rejects.toThrow(/Another call .*operator.*`await`/);
    expect(await account.payWithAwait(client)).toBe('paid');
    expect(warnings).toEqual([]);
  } finally {
    client.close();
    await service.close();
  }
});
