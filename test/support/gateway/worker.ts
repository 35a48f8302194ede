import { fromJSON } from '@grpc/proto-loader';
import { Controller, type INestMicroservice, Module, type ModuleMetadata, type Type } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import {
  ClientGrpcProxy,
  ClientProxyFactory,
  GrpcMethod,
  type GrpcOptions,
  MessagePattern,
  type RmqOptions,
  type TcpOptions,
  Transport,
} from '@nestjs/microservices';
import { lastValueFrom, type Observable } from 'rxjs';
import { freePorts } from '../free-ports.js';

export interface Order {
  readonly id?: unknown;
  /** The name of the error that the worker throws. */
  readonly failure?: string;
}

export type Ship = (order: Order) => Promise<unknown>;
export type WorkerTransport = 'TCP' | 'gRPC' | { readonly rabbitMq: NonNullable<RmqOptions['options']> };

export interface Worker extends AsyncDisposable {
  readonly app: INestMicroservice;
  /** Sends a request through a NestJS client. */
  readonly ship: Ship;
}

interface Connection {
  readonly server: TcpOptions | GrpcOptions | RmqOptions;
  readonly client: { close(): unknown };
  readonly ship: Ship;
}

const packageDefinition = fromJSON({
  nested: {
    shop: {
      nested: {
        Order: { fields: { id: { type: 'int64', id: 1 }, failure: { type: 'string', id: 2 } } },
        Reply: { fields: { text: { type: 'string', id: 1 } } },
        Orders: { methods: { Ship: { requestType: 'Order', responseType: 'Reply', comment: '' } } },
      },
    },
  },
});

/** Returns a controller that passes the requests of each transport to `ship`. */
export function createController(ship: Ship): Type {
  @Controller()
  class OrdersController {
    @MessagePattern<string>('ship')
    onMessage(order: Order): Promise<unknown> {
      return ship(order);
    }

    @GrpcMethod('Orders', 'Ship')
    onCall(order: Order): Promise<unknown> {
      return ship(order);
    }
  }
  return OrdersController;
}

/** Starts a microservice that handles the pattern `ship`, or the gRPC method `Orders.Ship`. */
export async function startWorker(
  transport: WorkerTransport,
  metadata: ModuleMetadata,
  grpcOptions: Partial<GrpcOptions['options']> = { gracefulShutdown: true },
): Promise<Worker> {
  @Module(metadata)
  class WorkerModule {}

  const { server, client, ship } = await createConnection(transport, grpcOptions);
  const app = await NestFactory.createMicroservice(WorkerModule, { ...server, logger: false, abortOnError: false });
  await app.listen();
  return {
    app,
    ship,
    async [Symbol.asyncDispose]() {
      await client.close();
      await app.close();
    },
  };
}

async function createConnection(
  transport: WorkerTransport,
  grpcOptions: Partial<GrpcOptions['options']>,
): Promise<Connection> {
  const [port = 0] = await freePorts(1);
  if (transport === 'gRPC') {
    const options = { package: 'shop', packageDefinition, url: `127.0.0.1:${port}` };
    const client = new ClientGrpcProxy(options);
    const orders = client.getService<{ ship(order: Order): Observable<unknown> }>('Orders');
    return {
      server: { transport: Transport.GRPC, options: { ...grpcOptions, ...options } },
      client,
      ship: (order) => lastValueFrom(orders.ship(order)),
    };
  }
  const server =
    transport === 'TCP'
      ? ({ transport: Transport.TCP, options: { host: '127.0.0.1', port } } as const)
      : ({ transport: Transport.RMQ, options: transport.rabbitMq } as const);
  const client = ClientProxyFactory.create(server);
  return { server, client, ship: (order) => lastValueFrom(client.send<unknown>('ship', order)) };
}
