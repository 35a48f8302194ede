// Loads both the ESM and the CommonJS build of this package, and prints the resulting errors.
import 'reflect-metadata';
import { createRequire } from 'node:module';
import { Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import * as esm from 'nestjs-locked';
import { bindLocks } from 'nestjs-locked/testing';

const commonJs = createRequire(import.meta.url)('../../dist/commonjs/index.js');

class Checkout {
  async pay() {}
}
const descriptor = Object.getOwnPropertyDescriptor(Checkout.prototype, 'pay');
Reflect.defineMetadata('design:returntype', Promise, Checkout.prototype, 'pay');
Object.defineProperty(
  Checkout.prototype,
  'pay',
  esm.Locked('checkout')(Checkout.prototype, 'pay', descriptor) ?? descriptor,
);

async function boot(providers) {
  class App {}
  Module({ imports: [commonJs.LockModule.forRoot({ backend: 'memory:' })], providers })(App);
  return await NestFactory.createApplicationContext(App, { logger: false, abortOnError: false });
}

const printError = (phase) => (error) => console.log(`${phase}: ${error.message}`);
await boot([Checkout]).catch(printError('boot'));
const app = await boot([]);
const checkout = bindLocks(new Checkout(), app.get(commonJs.LockService));
await checkout.pay().catch(printError('call'));
await app.close();
