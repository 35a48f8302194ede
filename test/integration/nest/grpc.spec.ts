import { credentials, loadPackageDefinition, type ServiceError, status } from '@grpc/grpc-js';
import { fromJSON } from '@grpc/proto-loader';
import { Controller, type INestApplicationContext, Injectable } from '@nestjs/common';
import { GrpcMethod, type GrpcOptions, Transport } from '@nestjs/microservices';
import { Test } from '@nestjs/testing';
import {
  LockBackendError,
  Locked,
  LockKeyError,
  LockLostError,
  LockModule,
  LockQuotaError,
  LockService,
  memory,
  StaleTokenError,
} from 'nestjs-locked';
import { freePorts } from '../../support/free-ports.js';

const ERRORS: Record<string, () => Error> = {
  stale: () => new StaleTokenError({}),
  quota: () => new LockQuotaError('callers waiting', 5, {}),
  key: () => new LockKeyError('A key must not be empty.'),
  backend: () => new LockBackendError('10.0.0.7 is down', { outcome: 'unknown' }),
  lost: () => new LockLostError('expired', {}),
};

@Injectable()
class Service {
  @Locked('order:7', { wait: 0 })
  pay(): Promise<object> {
    return Promise.resolve({});
  }
}

@Controller()
class Orders {
  constructor(private readonly service: Service) {}

  @GrpcMethod('Orders', 'Handler')
  @Locked('order:7', { wait: 0 })
  handler(): Promise<object> {
    return Promise.resolve({});
  }

  @GrpcMethod('Orders', 'Service')
  viaService(): Promise<object> {
    return this.service.pay();
  }

  @GrpcMethod('Orders', 'Fail')
  fail({ name }: { name: string }): never {
    throw ERRORS[name]?.();
  }
}

const method = { requestType: 'Text', responseType: 'Text', comment: '' };
const packageDefinition = fromJSON({
  nested: {
    shop: {
      nested: {
        Text: { fields: { name: { type: 'string', id: 1 } } },
        Orders: { methods: { Handler: method, Service: method, Fail: method } },
      },
    },
  },
});

type Call = (message: object, done: (error: ServiceError | null, reply?: object) => void) => void;

describe('locks over gRPC', () => {
  let app: INestApplicationContext;
  let client: Record<string, Call> & { close(): void };
  const call = (name: string, message: object = {}) =>
    new Promise<Pick<ServiceError, 'code' | 'details'> | null>((resolve) => {
      client[name]?.(message, (error) => {
        resolve(error && { code: error.code, details: error.details });
      });
    });

  beforeAll(async () => {
    const [port = 0] = await freePorts(1);
    const url = `127.0.0.1:${port}`;
    const imports = [LockModule.forRoot({ backend: memory() })];
    const module = await Test.createTestingModule({ imports, controllers: [Orders], providers: [Service] }).compile();
    module.useLogger(false);
    const options = { package: 'shop', packageDefinition, url, gracefulShutdown: false };
    const service = module.createNestMicroservice<GrpcOptions>({ transport: Transport.GRPC, options });
    await service.listen();
    app = service;
    const { shop } = loadPackageDefinition(packageDefinition) as unknown as {
      shop: { Orders: new (...args: unknown[]) => typeof client };
    };
    client = new shop.Orders(url, credentials.createInsecure());
  });
  afterAll(async () => {
    client.close();
    await app.close();
  });

  it.each(['Handler', 'Service'])('reports a busy lock as ABORTED, with the error code: %s', async (name) => {
    expect(await call(name)).toBeNull();
    expect(await app.get(LockService).using('order:7', () => call(name))).toEqual({
      code: status.ABORTED,
      details: expect.stringMatching(/^LOCK_BUSY: The resource is in use\. Try again later\.$/),
    });
  });

  it.each([
    ['stale', status.ABORTED, /^LOCK_STALE_TOKEN: /],
    ['quota', status.RESOURCE_EXHAUSTED, /^LOCK_QUOTA: /],
    ['key', status.INVALID_ARGUMENT, /^LOCK_KEY: /],
    ['backend', status.UNAVAILABLE, /^LOCK_BACKEND: Service Unavailable$/],
    ['lost', status.INTERNAL, /^LOCK_LOST: Internal Server Error \(completed: false\)$/],
  ])('maps the %s error to status %i', async (name, code, details) => {
    expect(await call('Fail', { name })).toEqual({ code, details: expect.stringMatching(details) });
  });
});
