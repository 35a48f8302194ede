import type { Server } from 'node:http';
import { jest } from '@jest/globals';
import { type ArgumentsHost, Catch, type INestApplication, Injectable, Logger, UseFilters } from '@nestjs/common';
import { IoAdapter } from '@nestjs/platform-socket.io';
import { WsAdapter } from '@nestjs/platform-ws';
import { SubscribeMessage, WebSocketGateway } from '@nestjs/websockets';
import { io } from 'socket.io-client';
import { WebSocket } from 'ws';
import { LockError, Locked, LockLostError, LockService, UseLock } from 'nestjs-locked';
import { serve } from './support.js';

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

  @SubscribeMessage('whole')
  @UseLock(() => 'order:7', { wait: 0 })
  whole(): string {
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
class OwnFilter {
  catch(error: unknown, host: ArgumentsHost): void {
    const client = host.switchToWs().getClient<WebSocket>();
    client.send(JSON.stringify({ event: 'exception', data: { own: error instanceof LockError } }));
  }
}

@WebSocketGateway({ path: '/own' })
@UseFilters(OwnFilter)
class WithFilter {
  constructor(private readonly orders: Orders) {}

  @SubscribeMessage('service')
  service(): Promise<string> {
    return this.orders.pay();
  }
}

/** What a client is sent in return for a message, as an exception. */
type Ask = (url: string, event: string) => Promise<unknown>;

const overWs: Ask = async (url, event) => {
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

const overSocketIo: Ask = async (url, event) => {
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
  ['ws', WsAdapter, overWs],
  ['socket.io', IoAdapter, overSocketIo],
])('a gateway on %s', (_, Adapter, ask) => {
  let app: INestApplication<Server>;
  let url: string;
  const busy = (event: string, path = '') => app.get(LockService).using('order:7', () => ask(url + path, event));

  beforeAll(async () => {
    const gateways = Adapter === WsAdapter ? [Handlers, WithFilter] : [Handlers];
    app = await serve({ providers: [Orders, ...gateways] }, (made) => made.useWebSocketAdapter(new Adapter(made)));
    url = await app.getUrl();
  });
  afterAll(() => app.close());
  afterEach(() => jest.restoreAllMocks());

  it.each(['handler', 'whole', 'service'])('tells its client of a busy lock: %s', async (event) => {
    const message = expect.stringContaining('The lock is held by somebody else.');
    const data = { status: 'error', code: 'LOCK_BUSY', message };
    expect(await busy(event)).toEqual({ event: 'exception', data });
  });

  it('logs from 500 on, and does not tell', async () => {
    const logged = jest.spyOn(Logger.prototype, 'error').mockReturnValue(undefined);
    const data = { status: 'error', code: 'LOCK_LOST', message: 'Internal Server Error' };
    expect(await ask(url, 'lost')).toEqual({ event: 'exception', data });
    expect(logged.mock.calls).toEqual([[expect.objectContaining({ key: 'order:8' })]]);
  });

  if (Adapter === WsAdapter) {
    it('leaves lock errors of services to its own filter, where it has one', async () => {
      expect(await busy('service', '/own')).toEqual({ event: 'exception', data: { own: true } });
    });
  }
});
