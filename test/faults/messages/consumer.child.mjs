// A NestJS microservice with one locked handler. fleet.ts starts it with its configuration, and receives its events.
// It uses the version of the package that its location resolves.
import 'reflect-metadata';
import { subscribe } from 'node:diagnostics_channel';
import { appendFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { Catch, Controller, Module, UseFilters, UseGuards, UseInterceptors } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { Ctx, EventPattern, MessagePattern, Payload, RpcException, Transport } from '@nestjs/microservices';
import { formatKey, Locked, LockError, LockModule, UseLock } from 'nestjs-locked';
import { catchError, defer, of, retry, tap, throwError, timeout } from 'rxjs';

const REPORTS_FD = 3;

const config = JSON.parse(process.argv[2]);
const report = (type, details) => appendFileSync(REPORTS_FD, `${JSON.stringify({ type, ...details })}\n`);
const isManualAck = config.options.noAck === false;
const nowMicroseconds = () => Number(process.hrtime.bigint() / 1000n);
const waitForCommand = (name) =>
  new Promise((resolve) => process.on('message', (command) => command === name && resolve()));

process.once('disconnect', () => process.exit(1));
process.on('warning', ({ name, id }) => name === 'LockWarning' && report('warning', { id }));
subscribe('nestjs-locked:refused', ({ code }) => report('refused', { code }));
subscribe('nestjs-locked:dropped', ({ handler, error }) => report('dropped', { handler, code: error.code }));

/** The RabbitMQ channel of the latest ack or nack. */
let lastChannel;

function settle(context, method, ...options) {
  lastChannel = context.getChannelRef();
  lastChannel[method](context.getMessage(), ...options);
}

// RabbitMQ handles the commands of a channel in order, so it replies after it has read the acks.
void waitForCommand('flush')
  .then(() => lastChannel?.checkQueue(config.options.queue))
  .then(() => report('flushed'));

const rpcContextOf = (host) => host.switchToRpc().getContext();

function filter(onError) {
  class LockErrorFilter {
    async catch(error, host) {
      await onError(rpcContextOf(host));
      return of(undefined);
    }
  }
  Catch(LockError)(LockErrorFilter);
  return UseFilters(new LockErrorFilter());
}

const interceptor = (toOperator) =>
  UseInterceptors({ intercept: (host, next) => next.handle().pipe(toOperator(rpcContextOf(host))) });

const settleLater = (...call) =>
  filter((context) => setTimeout(() => (settle(context, ...call), report('settled')), config.settleDelayMs));

const settleOnChannel = (call) =>
  filter(async (context) => {
    const channel = context.getChannelRef();
    await call(channel, context.getMessage());
    // Until RabbitMQ has read the call, it would also cover the next message.
    await channel.checkQueue(config.options.queue);
    report('settled');
  });

/** The ways in which an application can settle its messages itself. */
const OWN_LOGIC = {
  'nack in onBusy': { options: { onBusy: (_error, _order, context) => void settle(context, 'nack', false, false) } },
  'delayed nack in onBusy': {
    options: {
      onBusy: (_error, _order, context) => void setTimeout(() => settle(context, 'nack', false, false), 2_000),
    },
  },
  'nack in a filter': { method: filter((context) => settle(context, 'nack', false, false)) },
  'reject in a filter': { method: settleOnChannel((channel, message) => channel.reject(message, false)) },
  'ackAll in a filter': { method: settleOnChannel((channel) => channel.ackAll()) },
  'nackAll in a filter': { method: settleOnChannel((channel) => channel.nackAll(false)) },
  'recover in a filter': { method: settleOnChannel((channel) => channel.recover()) },
  'nack in an interceptor': {
    method: interceptor((context) =>
      catchError((error) => {
        settle(context, 'nack', false, false);
        return throwError(() => error);
      }),
    ),
  },
  'nack at the end of a slow filter': {
    method: filter((context) => sleep(2_000).then(() => settle(context, 'nack', false, false))),
  },
  'nack after a skip': {
    options: { onBusy: 'skip' },
    method: interceptor((context) =>
      tap((result) => result === undefined && setTimeout(() => settle(context, 'nack', false, false), 50)),
    ),
  },
  'timeout in an interceptor': { class: interceptor(() => timeout(100)) },
  'ack during the wait': {
    class: UseGuards({ canActivate: (host) => Boolean(setTimeout(() => settle(rpcContextOf(host), 'ack'), 100)) }),
    handlerAcks: false,
  },
  'retry in an interceptor': { class: interceptor(() => retry({ count: 20, delay: 1_500 })) },
  'delayed nack in a filter': { method: settleLater('nack', false, false) },
  'delayed batch ack in a filter': { method: settleLater('ack', true) },
  'ack in a guard': {
    class: UseGuards({ canActivate: (host) => (settle(rpcContextOf(host), 'ack'), true) }),
    handlerAcks: false,
  },
};
const ownLogic = OWN_LOGIC[config.ownLogic] ?? {};

function finishOrder({ id, order, ack = 'one' }, context, startedAt) {
  if (isManualAck && ownLogic.handlerAcks !== false && ack !== 'none') settle(context, 'ack', ack === 'all');
  report('processed', { id, order, startedAt, endedAt: nowMicroseconds() });
  return id;
}

const resumed = waitForCommand('resume');
const failedIds = new Set();

/** Returns an Observable that does the work of a message. */
function observeOrder(message, context) {
  const { id, workMs, pauses, failsOnce } = message;
  const startedAt = nowMicroseconds();
  return defer(async () => {
    await sleep(workMs);
    if (pauses) {
      report('paused', { id });
      await resumed;
      await sleep(workMs);
    }
    if (failsOnce && !failedIds.has(id)) {
      failedIds.add(id);
      report('failed', { id });
      throw new RpcException('The payment was declined.');
    }
    return finishOrder(message, context, startedAt);
  });
}

/** The delay imitates a query that the handler awaits. */
const resolveToObservable = (message, context) => sleep(5, observeOrder(message, context));

const OBSERVABLE_HANDLERS = {
  async: async (message, context) => await resolveToObservable(message, context),
  'undeclared Promise': resolveToObservable,
  'undeclared Observable': observeOrder,
};

class Orders {
  async handle(message, context) {
    const startedAt = nowMicroseconds();
    if (message.workMs) await sleep(message.workMs);
    return finishOrder(message, context, startedAt);
  }
}
if (config.observable) {
  // NestJS and the library name a handler after its function.
  Orders.prototype.handle = Object.defineProperty(OBSERVABLE_HANDLERS[config.observable], 'name', { value: 'handle' });
}

const options = { ...config.lock, ...ownLogic.options };
const decorators = [
  (config.isRequest ? MessagePattern : EventPattern)(config.pattern),
  UseGuards({ canActivate: (host) => (report('received', { id: host.switchToRpc().getData().id }), true) }),
  ownLogic.method,
  config.decorator === '@UseLock'
    ? UseLock((host) => formatKey`order:${host.switchToRpc().getData().order.toString()}`, options)
    : Locked('order:<0.order>', options),
].filter(Boolean);
Payload()(Orders.prototype, 'handle', 0);
Ctx()(Orders.prototype, 'handle', 1);
const descriptor = Object.getOwnPropertyDescriptor(Orders.prototype, 'handle');
Object.defineProperty(Orders.prototype, 'handle', Reflect.decorate(decorators, Orders.prototype, 'handle', descriptor));
Reflect.decorate([Controller(), ownLogic.class].filter(Boolean), Orders);

class ConsumerModule {}
Module({ imports: [LockModule.forRoot(config.module)], controllers: [Orders] })(ConsumerModule);

const log = (message) => report('log', { text: String(message?.stack ?? message) });
const app = await NestFactory.createMicroservice(ConsumerModule, {
  transport: Transport[config.transport],
  options: config.options,
  logger: { log: () => undefined, warn: log, error: log },
});
app.enableShutdownHooks(['SIGTERM']);
void waitForCommand('close')
  .then(() => app.close())
  .then(() => report('closed'));
await app.listen();
report('ready');
if (config.transport === 'KAFKA') {
  // NestJS 10 has no `unwrap()`.
  const consumer = app.unwrap ? app.unwrap()[1] : app.server.consumer;
  const stopListening = consumer.on(consumer.events.FETCH, () => (stopListening(), report('fetched')));
}
