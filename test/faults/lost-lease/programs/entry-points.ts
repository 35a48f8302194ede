// The shapes of lock-a-method.md, decorators.md and message-consumers.md, whose calls arrive over the network.
import type { AddressInfo, Server } from 'node:net';
import { Controller, type INestApplication, Inject, Injectable, Param, Post } from '@nestjs/common';
import { HttpAdapterHost } from '@nestjs/core';
import { ClientProxyFactory, EventPattern, Payload, Transport } from '@nestjs/microservices';
import { Locked, UseLock } from 'nestjs-locked';
import { lastValueFrom } from 'rxjs';
import { freePorts } from '../../../support/free-ports.js';
import { captureRun } from '../run.js';
import { listShapes, Shape, Shop } from './shape.js';

const host = '127.0.0.1';

/** The senders of one application's calls. */
@Injectable()
class Senders {
  @Inject() private readonly http!: HttpAdapterHost;
  /** For each ID, runs the handler's work as a part of the sender's run. */
  readonly handlers = new Map<number, (work: () => Promise<void>) => Promise<void>>();
  tcpPort = 0;

  @Shape('inner methods under @UseLock', {
    start: (app) => app.listen(0, host),
    immuneTo: { 'a shutdown': 'Open requests finish before the drain, however long they take.' },
  })
  async post(id: number, name: string) {
    this.handlers.set(id, captureRun());
    const { port } = (this.http.httpAdapter.getHttpServer() as Server).address() as AddressInfo;
    const response = await fetch(`http://${host}:${port}/${id}/${name}`, { method: 'POST' });
    const body = await response.text();
    if (!response.ok) throw Object.assign(new Error(body), JSON.parse(body));
  }

  @Shape('inner methods in a message consumer', { start: startConsumer })
  async emit(id: number, name: string) {
    const inRun = captureRun();
    const client = ClientProxyFactory.create({ transport: Transport.TCP, options: { host, port: this.tcpPort } });
    // An event has no reply, so the outcome of the handler's work stands for its ack.
    const handled = new Promise<PromiseSettledResult<void>>((resolve) => {
      this.handlers.set(id, async (work) => {
        const [outcome] = await Promise.allSettled([inRun(work)]);
        resolve(outcome);
      });
    });
    try {
      await lastValueFrom(client.emit('sold', { id, name }), { defaultValue: undefined });
      const outcome = await handled;
      if (outcome.status === 'rejected') throw outcome.reason;
    } finally {
      await client.close();
    }
  }
}

async function startConsumer(app: INestApplication): Promise<void> {
  const [port = 0] = await freePorts(1);
  app.get(Senders).tcpPort = port;
  app.connectMicroservice({ transport: Transport.TCP, options: { host, port } }, { inheritAppConfig: true });
  await app.startAllMicroservices();
}

@Controller()
class Handlers {
  constructor(
    private readonly shop: Shop,
    private readonly senders: Senders,
  ) {}

  @Post(':id/:name')
  @UseLock((context) => `item:${context.switchToHttp().getRequest<{ params: { id: string } }>().params.id}`)
  async onRequest(@Param('id') id: string, @Param('name') name: string) {
    await this.sell(Number(id), name);
  }

  @EventPattern('sold')
  @Locked('item:<event.id>')
  async onEvent(@Payload() event: { id: number; name: string }) {
    await this.sell(event.id, event.name);
  }

  private sell(id: number, name: string): Promise<void> {
    return this.senders.handlers.get(id)!(() => this.shop.sellInSteps(id, name));
  }
}

export const ENTRY_POINTS = listShapes(Senders, { controllers: [Handlers] });
