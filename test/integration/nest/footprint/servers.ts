import { EventEmitter } from 'node:events';
import type { INestApplication, ModuleMetadata } from '@nestjs/common';
import { ExternalContextCreator } from '@nestjs/core';
import { ClientProxyFactory, ServerRMQ, ServerTCP, Transport } from '@nestjs/microservices';
import { detached, LockService } from 'nestjs-locked';
import { firstValueFrom, timeout } from 'rxjs';
import { freePorts } from '../../../support/free-ports.js';
import { serve, until } from '../../../support/nest/application.js';
import { IS_NESTJS_10 } from '../../../support/nestjs-version.js';

/** Event handlers. The first waits for the key `order`, and the second is skipped if `shipment` is busy. */
export interface OrderHandlers {
  onPaid(id: unknown): Promise<void>;
  onShipped(id: unknown): Promise<void>;
}

/** Imitates a channel of amqplib. */
export class Channel extends EventEmitter {
  acks = 0;

  ack(): void {
    this.acks += 1;
  }
}

/** Returns a RabbitMQ event, as amqplib delivers it. */
export function createRabbitEvent(pattern: string): Record<string, unknown> {
  return { content: Buffer.from(JSON.stringify({ pattern, data: 1 })), fields: { deliveryTag: 1 }, properties: {} };
}

/** A hybrid application. Its TCP server listens, and its RabbitMQ server does not connect to a broker. */
export class Servers {
  readonly rabbit = new ServerRMQ({ noAck: false });
  readonly client;

  private constructor(
    readonly app: INestApplication,
    readonly tcp: ServerTCP,
    options: { host: string; port: number },
  ) {
    this.client = ClientProxyFactory.create({ transport: Transport.TCP, options });
  }

  static async start(metadata: ModuleMetadata = {}): Promise<Servers> {
    const [port = 0] = await freePorts(1);
    const options = { host: '127.0.0.1', port, maxConcurrentMessages: 1 };
    const servers = new Servers(await serve(metadata), new ServerTCP(options), options);

    servers.tcp.addHandler('ping', () => Promise.resolve('pong'));
    servers.app.connectMicroservice({ strategy: servers.rabbit });
    await servers.app.connectMicroservice({ strategy: servers.tcp }).listen();
    await servers.client.connect();
    return servers;
  }

  request(pattern: string): Promise<unknown> {
    return firstValueFrom(this.client.send(pattern, 1).pipe(timeout(10_000)));
  }

  /** Registers the methods of a provider on the servers, with their interceptors, as a discovery package would. */
  addHandlers(provider: OrderHandlers): void {
    const createHandler = (name: keyof OrderHandlers) =>
      this.app
        .get(ExternalContextCreator)
        .create(provider, provider[name], name, undefined, undefined, undefined, undefined, undefined, 'rpc');

    this.tcp.addHandler('paid', createHandler('onPaid'), true);
    this.rabbit.addHandler('shipped', createHandler('onShipped'), true);
  }

  /** Returns the reply to a request that follows a waiting event on its connection. */
  requestBehindWaitingEvent(): Promise<unknown> {
    return this.app.get(LockService).using('order', () => {
      this.client.emit('paid', 1);
      return this.request('ping');
    });
  }

  /** Delivers a RabbitMQ event whose key is busy, and waits for its ack. */
  async countAcksOfSkippedEvent(): Promise<number> {
    const channel = new Channel();
    await this.app
      .get(LockService)
      .using('shipment', () =>
        detached(() => this.rabbit.handleMessage(createRabbitEvent('shipped'), channel as never)),
      );

    // NestJS 10 does not list its servers, so the event stays unacked.
    if (!IS_NESTJS_10) await until(() => channel.acks > 0);
    return channel.acks;
  }

  async close(): Promise<void> {
    await this.client.close();
    await this.app.close();
  }
}
