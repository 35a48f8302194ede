import type { Server } from 'node:http';
import { ApolloDriver, type ApolloDriverConfig } from '@nestjs/apollo';
import {
  type ArgumentsHost,
  Catch,
  Controller,
  Get,
  type INestApplication,
  Injectable,
  UseFilters,
} from '@nestjs/common';
import { APP_FILTER, BaseExceptionFilter } from '@nestjs/core';
import { GraphQLModule, Query, Resolver } from '@nestjs/graphql';
import { type ClientProxy, ClientProxyFactory, MessagePattern, Transport } from '@nestjs/microservices';
import request from 'supertest';
import { lastValueFrom } from 'rxjs';
import { type LockBusyError, LockError, Locked, LockService } from 'nestjs-locked';
import { serve } from '../../support/nest/application.js';
import { freePorts } from '../../support/free-ports.js';

@Injectable()
class Orders {
  constructor(private readonly locks: LockService) {}

  @Locked('order:7', { wait: 0 })
  pay(): Promise<string> {
    return Promise.resolve('paid');
  }

  payWithUsing(): Promise<string> {
    return this.locks.using('order:7', { wait: 0 }, () => 'paid');
  }
}

@Catch(LockError)
class CustomFilter {
  catch(error: LockBusyError, host: ArgumentsHost): void {
    host.switchToHttp().getResponse<{ send(text: string): void }>().send(`custom ${error.code}`);
  }
}

@Catch()
class CatchAll extends BaseExceptionFilter {}

/** Except for `customFilterOnLocked`, these handlers are not locked. The lock errors come from the service. */
@Controller()
class Handlers {
  constructor(private readonly orders: Orders) {}

  @Get('service')
  @MessagePattern('service')
  viaService(): Promise<string> {
    return this.orders.pay();
  }

  @Get('using')
  @MessagePattern('using')
  viaUsing(): Promise<string> {
    return this.orders.payWithUsing();
  }

  @Get('custom-filter')
  @UseFilters(CustomFilter)
  customFilter(): Promise<string> {
    return this.orders.pay();
  }

  @Get('custom-filter-on-locked')
  @UseFilters(CustomFilter)
  @Locked('order:7', { wait: 0 })
  customFilterOnLocked(): Promise<string> {
    return Promise.resolve('paid');
  }
}

@Resolver()
class Queries {
  constructor(private readonly orders: Orders) {}

  @Query(() => String)
  service(): Promise<string> {
    return this.orders.pay();
  }
}

describe('lock errors that a service throws', () => {
  let app: INestApplication<Server>;
  let client: ClientProxy;
  const whileLocked = <T>(call: () => Promise<T>): Promise<T> => app.get(LockService).using('order:7', call);
  const getWhileLocked = (path: string) => whileLocked(async () => await request(app.getHttpServer()).get(path));

  beforeAll(async () => {
    const graphql = GraphQLModule.forRoot<ApolloDriverConfig>({ driver: ApolloDriver, autoSchemaFile: true });
    const providers = [Orders, Queries, { provide: APP_FILTER, useClass: CatchAll }];
    app = await serve({ imports: [graphql], controllers: [Handlers], providers }, async (hybrid) => {
      const [port = 0] = await freePorts(1);
      const options = { host: '127.0.0.1', port };
      hybrid.connectMicroservice({ transport: Transport.TCP, options }, { inheritAppConfig: true });
      await hybrid.startAllMicroservices();
      client = ClientProxyFactory.create({ transport: Transport.TCP, options: { host: '127.0.0.1', port } });
    });
  });
  afterAll(async () => {
    client.close();
    await app.close();
  });

  it.each(['service', 'using'])('reach HTTP and RPC clients in the format of their transport: %s', async (name) => {
    const busy = await getWhileLocked(`/${name}`);
    expect([busy.status, busy.body]).toEqual([409, expect.objectContaining({ code: 'LOCK_BUSY' })]);
    expect(busy.headers['retry-after']).toMatch(/^[1-9]\d*$/);
    const reply = whileLocked(() => lastValueFrom(client.send<unknown>(name, {})));
    await expect(reply).rejects.toMatchObject({ status: 'error', code: 'LOCK_BUSY' });
  });

  it('reach GraphQL clients', async () => {
    const { body } = await whileLocked(async () => {
      return await request(app.getHttpServer()).post('/graphql').send({ query: '{ service }' });
    });
    expect(body).toMatchObject({ errors: [{ extensions: { code: 'LOCK_BUSY', status: 409 } }] });
  });

  it("go to the handler's exception filter, if it has one", async () => {
    expect((await getWhileLocked('/custom-filter')).text).toBe('custom LOCK_BUSY');
    expect((await getWhileLocked('/custom-filter-on-locked')).text).toBe('custom LOCK_BUSY');
  });
});
