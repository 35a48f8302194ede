import { Controller, type INestApplication, Module, type Provider } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { EventPattern, type MicroserviceOptions, Payload, type RmqOptions, Transport } from '@nestjs/microservices';
import { currentLease, Locked, LockModule, memory } from 'nestjs-locked';
import { getResultOrCode } from '../../support/nest/application.js';
import { IS_NESTJS_10 } from '../../support/nestjs-version.js';
import type { Order } from './fleet.js';

class Payments {
  @Locked('order:<order>')
  async pay(order: string): Promise<string> {
    return currentLease(`order:${order}`).key;
  }
}

/** NestJS injects nothing into the instances of these providers. */
export const PAYMENT_PROVIDERS = {
  useFactory: (): Provider => ({ provide: Payments, useFactory: () => new Payments() }),
  useValue: (): Provider => ({ provide: Payments, useValue: new Payments() }),
};

interface EarlyWorker extends AsyncDisposable {
  readonly app: INestApplication;
  /** For each event, the key that the service has held, or the code of its error. */
  readonly outcomes: readonly unknown[];
}

/** Starts the RabbitMQ consumer of a hybrid application, which does not listen yet. */
export async function startEarlyWorker(
  payments: Provider,
  options: Required<RmqOptions>['options'],
): Promise<EarlyWorker> {
  const outcomes: unknown[] = [];

  @Controller()
  class Events {
    constructor(private readonly service: Payments) {}

    @EventPattern('paid')
    async onPaid(@Payload() { order = '' }: Order): Promise<void> {
      outcomes.push(await getResultOrCode(() => this.service.pay(order)));
    }
  }

  @Module({ imports: [LockModule.forRoot({ backend: memory() })], controllers: [Events], providers: [payments] })
  class AppModule {}

  const app = await NestFactory.create(AppModule, { logger: false, abortOnError: false });
  app.connectMicroservice<MicroserviceOptions>({ transport: Transport.RMQ, options });
  // NestJS 10 does not announce its microservices, so the manual prescribes this call.
  if (IS_NESTJS_10) await app.init();
  await app.startAllMicroservices();

  return { app, outcomes, [Symbol.asyncDispose]: () => app.close() };
}
