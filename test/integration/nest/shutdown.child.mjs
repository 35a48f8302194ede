// A NestJS application that uses the built package. shutdown.slow.spec.ts forks it, sends it commands and records its
// events.
import 'reflect-metadata';
import http from 'node:http';
import { Controller, Get, Module, Param } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { setImmediate } from 'node:timers/promises';
import { Locked, LockModule, LockService } from 'nestjs-locked';

const [file] = process.argv.slice(2);
const report = (event) => process.send(event);

let finishLongRequest;
let finishBackground;

class Jobs {
  async run(id) {
    report(`run ${id}`);
    if (id === 'long') await new Promise((resolve) => (finishLongRequest = resolve));
    report(`end ${id}`);
    return `done ${id}`;
  }

  /** Shutdown has started, but the server still handles requests. */
  async beforeApplicationShutdown() {
    report(`still served: ${await get('/jobs/free/short')}`);
    void waiterResponse.then(() => finishLongRequest());
  }

  onApplicationShutdown() {
    report('modules shut down');
  }
}
const method = Object.getOwnPropertyDescriptor(Jobs.prototype, 'run');
Param('id')(Jobs.prototype, 'run', 0);
Param('key')(Jobs.prototype, 'run', 1);
const decorated = Reflect.decorate([Get(':key/:id'), Locked('job:<1>', { wait: '1m' })], Jobs.prototype, 'run', method);
Object.defineProperty(Jobs.prototype, 'run', decorated);
Controller('jobs')(Jobs);

class AppModule {}
Module({
  imports: [LockModule.forRoot({ backend: `sqlite:${file}`, shutdown: { wait: 1, drain: '1m' } })],
  controllers: [Jobs],
})(AppModule);

const app = await NestFactory.create(AppModule, { logger: false });
app.enableShutdownHooks();
await app.listen(0, '127.0.0.1');
app.getHttpServer().once('close', () => report('server closed'));
const { port } = app.getHttpServer().address();

function get(path) {
  return new Promise((resolve, reject) => {
    http
      .get({ host: '127.0.0.1', port, path, agent: false }, (response) => {
        let body = '';
        response.on('data', (chunk) => (body += chunk)).on('end', () => resolve(`${response.statusCode} ${body}`));
      })
      .on('error', reject);
  });
}

// Start a request that holds a lock, and a background holder. The `wait` command adds a request that waits for the
// first.
void get('/jobs/one/long').then((reply) => report(`holder response: ${reply}`));
let waiterResponse;
app
  .get(LockService)
  .using('background', () => new Promise((resolve) => (finishBackground = resolve)))
  .then(() => report('background done'));

const commands = {
  async wait() {
    waiterResponse = get('/jobs/one/second').then((reply) =>
      report(`waiter response: ${JSON.parse(reply.slice(4)).code}`),
    );
    const locks = app.get(LockService);
    while ((await locks.inspect('job:one')).waiters.length === 0) await setImmediate();
    report('second waits');
  },
  async close() {
    await app.close();
    process.disconnect();
  },
  'end background': () => finishBackground(),
};
process.on('message', (command) => void commands[command]());
report('ready');
