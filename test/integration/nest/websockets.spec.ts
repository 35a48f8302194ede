import type { Server } from 'node:http';
import { jest } from '@jest/globals';
import { type ArgumentsHost, Catch, type INestApplication, Injectable, Logger, UseFilters } from '@nestjs/common';
import { IoAdapter } from '@nestjs/platform-socket.io';
import { WsAdapter } from '@nestjs/platform-ws';
import { SubscribeMessage, WebSocketGateway } from '@nestjs/websockets';
import { io } from 'socket.io-client';
import { WebSocket } from 'ws';
import { LockError, Locked, LockLostError, LockService, UseLock } from 'nestjs-locked';
import { serve } from '../../support/nest/application.js';

@Injectable()
class Orders {
  @Locked('order:7', { wait: 0 })
  pay(): Promise<string> {
    return Promise.resolve('paid');
  }
}

@WebSocketGateway()
class Handlers {
  constructor(private readonly orders: Orders) {}

  @SubscribeMessage('handler')
  @Locked('order:7', { wait: 0 })
  handler(): Promise<string> {
    return Promise.resolve('paid');
  }

  @SubscribeMessage('use-lock')
  @UseLock(() => 'order:7', { wait: 0 })
  useLock(): string {
    return 'paid';
  }

  @SubscribeMessage('service')
  service(): Promise<string> {
    return this.orders.pay();
  }

  @SubscribeMessage('lost')
  lost(): never {
    throw new LockLostError('expired', { key: 'order:8' });
  }
}

@Catch()
class CustomFilter {
  catch(error: unknown, host: ArgumentsHost): void {
    const client = host.switchToWs().getClient<WebSocket>();
    client.send(JSON.stringify({ event: 'exception', data: { custom: error instanceof LockError } }));
  }
}

@WebSocketGateway({ path: '/filtered' })
@UseFilters(CustomFilter)
class WithFilter {
  constructor(private readonly orders: Orders) {}

  @SubscribeMessage('service')
  service(): Promise<string> {
    return this.orders.pay();
  }
}

/** Sends a message and returns the exception that the client receives in reply. */
type SendMessage = (url: string, event: string) => Promise<unknown>;

const sendOverWs: SendMessage = async (url, event) => {
  const client = new WebSocket(url.replace('http', 'ws'));
  try {
    return await new Promise((resolve, reject) => {
      client.once('error', reject);
      client.once('open', () => {
        client.send(JSON.stringify({ event, data: {} }));
      });
      client.once('message', (text: Buffer) => {
        resolve(JSON.parse(text.toString()));
      });
    });
  } finally {
    client.terminate();
  }
};

const sendOverSocketIo: SendMessage = async (url, event) => {
  const client = io(url, { transports: ['websocket'] });
  try {
    return await new Promise((resolve, reject) => {
      client.once('connect_error', reject);
      client.once('exception', (data: unknown) => {
        resolve({ event: 'exception', data });
      });
      client.emit(event, {});
    });
  } finally {
    client.close();
  }
};

describe.each([
  ['ws', WsAdapter, sendOverWs],
  ['socket.io', IoAdapter, sendOverSocketIo],
])('a gateway on %s', (_, Adapter, send) => {
  let app: INestApplication<Server>;
  let url: string;
  const sendWhileLocked = (event: string, path = '') =>
    app.get(LockService).using('order:7', () => send(url + path, event));

  beforeAll(async () => {
    const gateways = Adapter === WsAdapter ? [Handlers, WithFilter] : [Handlers];
    app = await serve({ providers: [Orders, ...gateways] }, (created) =>
      created.useWebSocketAdapter(new Adapter(created)),
    );
    url = await app.getUrl();
  });
  afterAll(() => app.close());
  afterEach(() => jest.restoreAllMocks());

  it.each(['handler', 'use-lock', 'service'])('reports a busy lock to the client: %s', async (event) => {
    const message = 'The resource is in use. Try again later.';
    const data = { status: 'error', code: 'LOCK_BUSY', message };
    expect(await sendWhileLocked(event)).toEqual({ event: 'exception', data });
  });

  it('logs an error with a 5xx status, and hides its details from the client', async () => {
    const logError = jest.spyOn(Logger.prototype, 'error').mockReturnValue(undefined);
    const data = { status: 'error', code: 'LOCK_LOST', message: 'Internal Server Error', completed: false };
    expect(await send(url, 'lost')).toEqual({ event: 'exception', data });
    expect(logError.mock.calls).toEqual([[expect.objectContaining({ key: 'order:8' })]]);
  });

  if (Adapter === WsAdapter) {
    it("passes a service's lock errors to the gateway's exception filter, if it has one", async () => {
      expect(await sendWhileLocked('service', '/filtered')).toEqual({ event: 'exception', data: { custom: true } });
    });
  }
});
