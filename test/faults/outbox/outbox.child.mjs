// Runs the recipe of docs/recipes/outbox.md. Forked by outbox.spec.ts, and uses the built package.
import { pathToFileURL } from 'node:url';
import { Inject, Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { ScheduleModule } from '@nestjs/schedule';
import { TypeOrmModule } from '@nestjs/typeorm';
import { Locked, LockModule, LockService } from 'nestjs-locked';
import { CreateLockTables1767225600003 } from 'nestjs-locked/typeorm';

const [folder, url, providerUrl] = process.argv.slice(2);
const { Mail, MailProvider, Outbox } = await import(pathToFileURL(`${folder}/outbox.js`).href);

/** A fake clock for the recipe's timeout: it expires only on the command `expire`. */
let timeout;
AbortSignal.timeout = () => (timeout = new AbortController()).signal;

const provider = {
  async send({ recipient }, idempotencyKey, signal) {
    const body = JSON.stringify({ recipient, idempotencyKey, pid: process.pid });
    const { ok, status } = await fetch(providerUrl, { method: 'POST', body, signal });
    if (!ok) throw new Error(`The provider answered ${status}.`);
  },
};

class Shop {
  constructor(outbox) {
    this.outbox = outbox;
  }

  async order(recipients, fails) {
    for (const recipient of recipients) await this.outbox.add(recipient, 'Thank you for your order.');
    if (fails) throw new Error('The order has failed.');
  }
}
Inject(Outbox)(Shop, undefined, 0);
const order = Object.getOwnPropertyDescriptor(Shop.prototype, 'order');
const decorators = [Locked('order', { transaction: true })];
Object.defineProperty(Shop.prototype, 'order', Reflect.decorate(decorators, Shop.prototype, 'order', order));

class AppModule {}
Module({
  imports: [
    TypeOrmModule.forRoot({
      type: 'postgres',
      url,
      entities: [Mail],
      synchronize: true,
      migrations: [CreateLockTables1767225600003],
      migrationsRun: true,
    }),
    TypeOrmModule.forFeature([Mail]),
    ScheduleModule.forRoot(),
    LockModule.forRoot({ backend: url, lease: '3s', strict: true }),
  ],
  providers: [Shop, Outbox, { provide: MailProvider, useValue: provider }],
})(AppModule);

let app;
const commands = {
  async start() {
    app = await NestFactory.createApplicationContext(AppModule, { logger: ['fatal'], abortOnError: false });
  },
  order: (recipients, fails) => app.get(Shop).order(recipients, fails),
  run: () => app.get(LockService).runJob('outbox'),
  expire: async () => timeout.abort(),
};
process.on('message', ({ id, command, args }) => {
  const reply = (result) => process.send({ id, result });
  commands[command](...args).then(
    () => reply('done'),
    (error) => reply(error.message),
  );
});
process.on('disconnect', () => process.exit());
