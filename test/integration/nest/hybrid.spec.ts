import type { Server } from 'node:http';
import {
  Catch,
  Controller,
  Get,
  Injectable,
  type INestApplication,
  NotFoundException,
  Param,
  Scope,
} from '@nestjs/common';
import {
  type ClientProxy,
  ClientProxyFactory,
  EventPattern,
  MessagePattern,
  Payload,
  RpcException,
  Transport,
} from '@nestjs/microservices';
import request from 'supertest';
import { lastValueFrom, type Observable, throwError } from 'rxjs';
import { currentLease, LockBusyError, Locked, LockService, UseLock } from 'nestjs-locked';
import { callWhileHeldAndFree, serve } from '../../support/nest/application.js';
import { freePorts } from '../../support/free-ports.js';

interface Order {
  readonly id: string;
}

const BUSY = {
  status: 'error',
  code: 'LOCK_BUSY',
  message: 'The resource is in use. Try again later.',
};

@Injectable()
class Service {
  @Locked('order:<id>', { wait: 0 })
  pay(id: string): Promise<string> {
    return Promise.resolve(currentLease(`order:${id}`).key);
  }
}

@Controller('orders')
class Orders {
  constructor(private readonly service: Service) {}

  @MessagePattern('service')
  viaService(@Payload() order: Order): Promise<string> {
    return this.service.pay(order.id);
  }

  @Get(':id')
  @Locked('order:<id>', { wait: 0 })
  route(@Param('id') id: string): Promise<string> {
    if (id === '13') throw new NotFoundException('no such order');
    return Promise.resolve(currentLease().key);
  }

  @MessagePattern('locked')
  @Locked('order:<order.id>', { wait: 0 })
  locked(@Payload() order: Order): Promise<string> {
    if (order.id === '13') throw new RpcException('no such message');
    return Promise.resolve(currentLease().key);
  }

  @Locked('order:<order.id>', { wait: 0 })
  @MessagePattern('locked above')
  lockedAbove(@Payload() order: Order): Promise<string> {
    return Promise.resolve(currentLease().key + order.id.slice(99));
  }

  @MessagePattern('use-lock')
  @UseLock((context) => `order:${context.switchToRpc().getData<Order>().id}`, { wait: 0 })
  useLock(@Payload() _order: Order): string {
    return currentLease().key;
  }
}

@Controller({ scope: Scope.REQUEST })
class PerRequest {
  @MessagePattern('per request')
  @Locked('order:<order.id>', { wait: 0 })
  locked(@Payload() order: Order): Promise<string> {
    return Promise.resolve(currentLease().key + order.id.slice(99));
  }

  @EventPattern('event')
  @Locked('order:<order.id>', { wait: '5s' })
  event(@Payload() order: Order): Promise<void> {
    onEvent(currentLease().key + order.id.slice(99));
    return Promise.resolve();
  }
}

let onEvent: (key: string) => void = () => undefined;

async function connect(app: INestApplication, inheritAppConfig: boolean): Promise<ClientProxy> {
  const [port = 0] = await freePorts(1);
  const options = { host: '127.0.0.1', port };
  app.connectMicroservice({ transport: Transport.TCP, options }, { inheritAppConfig });
  await app.startAllMicroservices();
  return ClientProxyFactory.create({ transport: Transport.TCP, options: { host: '127.0.0.1', port } });
}

describe.each([
  ['with inheritAppConfig', true],
  ['without inheritAppConfig', false],
])('a hybrid application %s', (_, inheritAppConfig) => {
  let app: INestApplication<Server>;
  let client: ClientProxy;
  const send = (pattern: string, id = '7') => lastValueFrom(client.send<string, Order>(pattern, { id }));
  const get = (id: string) => request(app.getHttpServer()).get(`/orders/${id}`);

  beforeAll(async () => {
    app = await serve({ controllers: [Orders, PerRequest], providers: [Service] }, async (hybrid) => {
      client = await connect(hybrid, inheritAppConfig);
    });
  });
  afterAll(async () => {
    client.close();
    await app.close();
  });

  it.each(['locked', 'locked above', 'use-lock', 'per request', 'service'])(
    'locks a message handler: %s',
    async (pattern) => {
      expect(await callWhileHeldAndFree(app, 'order:7', () => send(pattern))).toEqual([BUSY.code, 'order:7']);
      await expect(app.get(LockService).using('order:7', () => send(pattern))).rejects.toEqual(BUSY);
    },
  );

  it('locks a route of the same controller, and sends its errors in the HTTP format', async () => {
    const busy = await app.get(LockService).using('order:7', () => get('7'));
    expect([busy.status, busy.body]).toEqual([409, { statusCode: 409, code: 'LOCK_BUSY', message: BUSY.message }]);
    expect((await get('7')).text).toBe('order:7');
  });

  it("passes on the handler's errors unchanged", async () => {
    expect((await get('13')).body).toMatchObject({ statusCode: 404, message: 'no such order' });
    await expect(send('locked', '13')).rejects.toEqual({ status: 'error', message: 'no such message' });
  });

  it('makes an event handler wait for the lock', async () => {
    let key: string | undefined;
    const handled = new Promise<void>((resolve) => {
      onEvent = (lockedKey) => {
        key = lockedKey;
        resolve();
      };
    });
    await app.get(LockService).using('order:7', async () => {
      await lastValueFrom(client.emit('event', { id: '7' }), { defaultValue: undefined });
      // Messages on one connection arrive in order, so this reply proves that the server has received the event.
      await send('locked', '8');
      expect(key).toBeUndefined();
    });
    await handled;
    expect(key).toBe('order:7');
  });
});

@Catch()
class CustomFilter {
  catch(error: unknown): Observable<never> {
    return throwError(() => ({ custom: error instanceof LockBusyError }));
  }
}

it("a hybrid application's global filter handles the lock errors of a microservice that inherits it", async () => {
  let client: ClientProxy | undefined;
  const app = await serve({ controllers: [Orders], providers: [Service] }, async (hybrid) => {
    hybrid.useGlobalFilters(new CustomFilter());
    client = await connect(hybrid, true);
  });
  const reply = app
    .get(LockService)
    .using('order:7', () => client && lastValueFrom(client.send('service', { id: '7' })));
  await expect(reply).rejects.toEqual({ custom: true });
  client?.close();
  await app.close();
});

it('a hybrid application still refuses to start with an instance that cannot be bound', async () => {
  const frozen = { provide: Service, useValue: Object.freeze(new Service()) };
  let isConnected = false;
  const starting = serve({ providers: [frozen] }, (hybrid) => {
    hybrid.connectMicroservice({ transport: Transport.TCP, options: { host: '127.0.0.1', port: 0 } });
    isConnected = true;
  });
  await expect(starting).rejects.toThrow(/Service\.pay is @Locked, but .* is frozen/);
  expect(isConnected).toBe(true);
});
