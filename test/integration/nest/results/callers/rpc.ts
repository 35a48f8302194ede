import { credentials, makeClientConstructor, type ServiceDefinition, type ServiceError } from '@grpc/grpc-js';
import { fromJSON } from '@grpc/proto-loader';
import { Controller } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { ClientProxyFactory, GrpcMethod, type GrpcOptions, MessagePattern, Transport } from '@nestjs/microservices';
import { lastValueFrom } from 'rxjs';
import { freePorts } from '../../../../support/free-ports.js';
import type { Receipt } from '../account.js';
import { APPLICATION_OPTIONS, createModule } from './application.js';
import { type Caller, COMMON_KINDS } from './caller.js';

const HOST = '127.0.0.1';

interface Accounts {
  Pay(request: object, done: (error: ServiceError | null, receipt?: Receipt) => void): void;
  close(): void;
}

const packageDefinition = fromJSON({
  nested: {
    shop: {
      nested: {
        Receipt: { fields: { data: { type: 'string', id: 1 } } },
        Accounts: { methods: { Pay: { requestType: 'Receipt', responseType: 'Receipt', comment: '' } } },
      },
    },
  },
});
const AccountsClient = makeClientConstructor(packageDefinition['shop.Accounts'] as ServiceDefinition, 'Accounts');

export const tcp: Caller = {
  name: 'TCP',
  role: 'reader',
  kinds: [...COMMON_KINDS, 'array of Promises'],
  getDecorators: () => [MessagePattern('pay')],
  async start(handler, metadata) {
    Controller()(handler);
    const [port = 0] = await freePorts(1);
    const transport = { transport: Transport.TCP, options: { host: HOST, port } } as const;
    const module = createModule({ ...metadata, controllers: [handler] });
    const app = await NestFactory.createMicroservice(module, { ...APPLICATION_OPTIONS, ...transport });
    await app.listen();
    const client = ClientProxyFactory.create(transport);
    await client.connect();
    return {
      app,
      call: async () => JSON.stringify(await lastValueFrom(client.send('pay', {}))),
      async close() {
        await client.close();
        await app.close();
      },
    };
  },
};

export const grpc: Caller = {
  name: 'gRPC',
  role: 'reader',
  kinds: COMMON_KINDS,
  getDecorators: () => [GrpcMethod('Accounts', 'Pay')],
  async start(handler, metadata) {
    Controller()(handler);
    const [port = 0] = await freePorts(1);
    const url = `${HOST}:${port}`;
    const module = createModule({ ...metadata, controllers: [handler] });
    const app = await NestFactory.createMicroservice<GrpcOptions>(module, {
      ...APPLICATION_OPTIONS,
      transport: Transport.GRPC,
      options: { package: 'shop', packageDefinition, url, gracefulShutdown: false },
    });
    await app.listen();
    const client = new AccountsClient(url, credentials.createInsecure()) as unknown as Accounts;
    const call = () =>
      new Promise<string>((resolve, reject) => {
        client.Pay({}, (error, receipt) => {
          if (error) reject(error);
          else resolve(JSON.stringify(receipt));
        });
      });
    return {
      app,
      call,
      async close() {
        client.close();
        await app.close();
      },
    };
  },
};
