// Runs like the tests of a new NestJS 11 application: as CommonJS, without any Jest configuration.
import 'reflect-metadata';
import { Injectable, Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { Locked, LockModule, LockOptionsError } from 'nestjs-locked';
import { bindLocks, provideFakeLocks } from 'nestjs-locked/testing';

@Injectable()
class Checkout {
  @Locked('order:<id>')
  async pay(id: string): Promise<string> {
    return `paid ${id}`;
  }
}

@Module({ imports: [LockModule.forRoot({ backend: 'redis://127.0.0.1:1' })], providers: [Checkout] })
class WithoutDriver {}

it('runs a @Locked method', async () => {
  const fake = provideFakeLocks();
  expect(await bindLocks(new Checkout(), fake).pay('42')).toBe('paid 42');
  expect(fake.keys).toEqual(['order:42']);
});

it('names the package to install when the driver of a backend is missing', async () => {
  const boot = NestFactory.createApplicationContext(WithoutDriver, { logger: false, abortOnError: false });
  const error: unknown = await boot.catch((thrown: unknown) => thrown);
  expect(error).toBeInstanceOf(LockOptionsError);
  expect(String(error)).toContain('npm install ioredis');
});
