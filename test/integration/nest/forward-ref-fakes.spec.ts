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

it.each([null, undefined, {}])('starts if a test replaces ModuleRef with %p', async (useValue) => {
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
