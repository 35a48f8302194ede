// Runs `void this.audit.log(); throw new UnauthorizedException()` with one client and default options. Unlike Jest, this
// process has no listener for unhandled rejections. It prints each audit task that would have ended it.
import 'reflect-metadata';
import { setImmediate } from 'node:timers/promises';
import { UnauthorizedException } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { Locked, LockModule, memory } from 'nestjs-locked';
import { currentTransaction } from 'nestjs-locked/fencing';
import { openClient } from '../../support/fencing/open-client.mjs';

const [name, url] = process.argv.slice(2);
const client = await openClient(name, url, 3);

class Users {
  async logIn(startAudit) {
    await startAudit();
    throw new UnauthorizedException();
  }

  async joined(work) {
    await work();
  }

  async locked(work) {
    await work();
  }
}

for (const [method, decorator] of [
  ['logIn', Locked('user', { transaction: true })],
  ['joined', Locked('user', { transaction: true })],
  ['locked', Locked('audit')],
]) {
  const descriptor = Object.getOwnPropertyDescriptor(Users.prototype, method);
  Object.defineProperty(Users.prototype, method, Reflect.decorate([decorator], Users.prototype, method, descriptor));
}

const imports = [LockModule.forRoot({ backend: memory({ singleProcess: true }), transactions: client.transactions })];
const app = await NestFactory.createApplicationContext(
  { module: class {}, imports, providers: [Users] },
  { logger: false },
);
const users = app.get(Users);

const write = async () => await client.write(1, 0);
const writeInjected = async () => await (client.writeInjected ?? client.write)(1, 0);

/** `ended` resolves after the rollback. */
const TASKS = {
  'a write': write,
  'a write on the injected client': writeInjected,
  'a write after a read': async () => await client.read(1).then(write),
  'a write after another': () => write().then(write),
  'a write after the rollback': (ended) => ended.then(write),
  'a write on the injected client after the rollback': (ended) => ended.then(writeInjected),
  'a joined method': () => users.joined(write),
  'a joined method after the rollback': (ended) => ended.then(() => users.joined(write)),
  'a method with another lock': () => users.locked(write),
};

let running;
process.on('warning', ({ id }) => console.log(`warning: ${running}: ${id}`));
process.on('uncaughtException', (error) => console.log(`fatal: ${running}: ${String(error)}`));

running = 'a running write';
await users
  .logIn(async () => {
    const { transactions } = client;
    // With Prisma, `transactions.query()` waits for the next turn of the event loop.
    const query = name.startsWith('Prisma') ? (tx, sql) => tx.$executeRawUnsafe(sql) : transactions.query;
    const send = async (tx) => await query(tx, 'UPDATE accounts SET balance = 0');
    void send(currentTransaction(transactions.client)).then(() => console.log('The running write resolves'));
    // The client sends the statement in its promise callbacks, and no reply can arrive before the next tick.
    await new Promise((resolve) => process.nextTick(resolve));
  })
  .catch(String);
await setImmediate();

for (const [title, task] of Object.entries(TASKS)) {
  running = title;
  let onCallEnd;
  const ended = new Promise((resolve) => (onCallEnd = resolve));

  await new Promise((resolve) => {
    void users.logIn(() => void task(ended).finally(resolve)).catch(onCallEnd);
  });
  const error = await ended;
  if (!(error instanceof UnauthorizedException)) console.log(`other error: ${title}: ${error.code}`);
  await setImmediate();
}

await app.close();
await client.close();
console.log('The process lives');
