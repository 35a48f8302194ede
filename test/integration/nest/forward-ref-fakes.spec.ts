// This file never imports LockModule, whose change to the injector would also serve the fake locks.

import { forwardRef, Inject, Injectable } from '@nestjs/common';
import { ModuleRef } from '@nestjs/core';
import { Test } from '@nestjs/testing';
import { currentLease, Locked } from 'nestjs-locked';
import { provideFakeLocks } from 'nestjs-locked/testing';

@Injectable()
class Orders {
  readonly onPaid = () => this.pay();

  constructor(@Inject(forwardRef(() => 'payments')) readonly payments: unknown) {}

  @Locked('order')
  pay(): Promise<string> {
    return Promise.resolve(currentLease().key);
  }
}

it('locks in an arrow property of a class with forwardRef(), with fake locks alone', async () => {
  const providers = [Orders, { provide: 'payments', useValue: {} }, ...provideFakeLocks().providers];
  const app = await Test.createTestingModule({ providers }).compile();

  expect(await app.get(Orders).onPaid()).toBe('order');
  await app.close();
});

/** A mock that throws on every member of ModuleRef. NestJS itself looks for `then` and its hooks. */
const strictMock = new Proxy(
  {},
  {
    get(_, name) {
      if (typeof name === 'symbol' || /^(then|constructor|on[A-Z]|before)/.test(name)) return undefined;
      throw new Error(`${name} is not mocked.`);
    },
  },
);

it.each([
  ['null', null],
  ['undefined', undefined],
  ['an empty object', {}],
  ['a strict mock', strictMock],
])('starts if a test replaces ModuleRef with %s', async (_, useValue) => {
  const stubs = [
    { provide: ModuleRef, useValue },
    { provide: 'payments', useValue: {} },
  ];
  const app = await Test.createTestingModule({
    providers: [Orders, ...stubs, ...provideFakeLocks().providers],
  }).compile();

  expect(await app.get(Orders).pay()).toBe('order');
  await app.close();
});
