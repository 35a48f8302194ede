// Child process of the CLI specs: a NestJS application with default options, whose locked methods hang.
// Usage: node bank.child.mjs <backend URL>
import 'reflect-metadata';
import { Injectable, Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { currentLease, Locked, LockModule } from 'nestjs-locked';

const hang = () => new Promise(() => undefined);

class AccountsService {
  /** Never returns, and ignores its signal. */
  async withdraw(id) {
    const { signal } = currentLease();
    signal.addEventListener('abort', () => process.send(`${signal.reason.reason} ${id}`));
    process.send(`holds ${id}`);
    await hang();
  }

  /** Locks the second account after the spec has sent `continue`. */
  async transfer(id, to) {
    process.send(`holds ${id}`);
    await new Promise((resolve) => process.on('message', ([name]) => name === 'continue' && resolve()));
    await this.withdraw(to);
  }
}

for (const name of ['withdraw', 'transfer']) {
  const { prototype } = AccountsService;
  const descriptor = Object.getOwnPropertyDescriptor(prototype, name);
  const decorate = Locked('account:<id>', { wait: '1m' });
  Object.defineProperty(prototype, name, decorate(prototype, name, descriptor) ?? descriptor);
}
Injectable()(AccountsService);

class AppModule {}
const locks = LockModule.forRoot({ backend: process.argv[2], namespace: 'bank' });
Module({ imports: [locks], providers: [AccountsService] })(AppModule);

const app = await NestFactory.createApplicationContext(AppModule, { logger: ['error'] });
process.on('message', ([name, ...args]) => void app.get(AccountsService)[name]?.(...args));
process.on('disconnect', () => process.exit());
process.send('ready');
