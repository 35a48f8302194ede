// Serves the recipe of docs/recipes/payments.md over HTTP. Forked by payments.spec.ts, and uses the built package.
import { pathToFileURL } from 'node:url';
import { Body, Controller, Headers, Inject, Module, Param, Post } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { TypeOrmModule } from '@nestjs/typeorm';
import { LockModule } from 'nestjs-locked';
import { postgres } from 'nestjs-locked/postgres';
import { fenceEntity } from 'nestjs-locked/typeorm';

const [folder, url, providerUrl] = process.argv.slice(2);
const { Payment } = await import(pathToFileURL(`${folder}/payment.entity.js`).href);
const { PaymentProvider, PaymentsService } = await import(pathToFileURL(`${folder}/payments.service.js`).href);

const provider = {
  async charge(request, idempotencyKey, signal) {
    const body = JSON.stringify({ request, idempotencyKey });
    return await (await fetch(providerUrl, { method: 'POST', body, signal })).json();
  },
};

class PaymentsController {
  constructor(payments) {
    this.payments = payments;
  }

  pay(orderId, key, request) {
    return this.payments.pay(Number(orderId), key, request);
  }
}
const { prototype } = PaymentsController;
Controller()(PaymentsController);
Inject(PaymentsService)(PaymentsController, undefined, 0);
Post(':orderId')(prototype, 'pay', Object.getOwnPropertyDescriptor(prototype, 'pay'));
[Param('orderId'), Headers('idempotency-key'), Body()].forEach((decorate, i) => decorate(prototype, 'pay', i));

class AppModule {}
Module({
  imports: [
    TypeOrmModule.forRoot({ type: 'postgres', url, entities: [Payment, fenceEntity('postgres')], synchronize: true }),
    TypeOrmModule.forFeature([Payment]),
    LockModule.forRoot({
      backend: postgres({ url, createTable: true }),
      lease: '3s',
      strict: true,
    }),
  ],
  controllers: [PaymentsController],
  providers: [PaymentsService, { provide: PaymentProvider, useValue: provider }],
})(AppModule);

const app = await NestFactory.create(AppModule, { logger: ['fatal'], abortOnError: false });
await app.listen(0, '127.0.0.1');
process.send(await app.getUrl());
