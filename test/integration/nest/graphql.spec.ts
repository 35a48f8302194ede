import { readFileSync } from 'node:fs';
import type { Server } from 'node:http';
import { ConflictException, Injectable, type INestApplication, Scope, UseInterceptors } from '@nestjs/common';
import { ApolloDriver, type ApolloDriverConfig } from '@nestjs/apollo';
import {
  Args,
  Field,
  GqlExecutionContext,
  GraphQLModule,
  ID,
  Mutation,
  ObjectType,
  Parent,
  Query,
  ResolveField,
  Resolver,
} from '@nestjs/graphql';
import { of, timeout } from 'rxjs';
import request from 'supertest';
import { currentLease, Locked, LockService, UseLock } from 'nestjs-locked';
import { Gate } from '../../support/gate.js';
import { boot, serve } from '../../support/nest/application.js';

@ObjectType()
class Order {
  @Field(() => ID)
  id!: string;
}

@Resolver(() => Order)
class Orders {
  @Query(() => Order)
  @Locked('order:<id>', { wait: 0 })
  order(@Args('id', { type: () => ID }) id: string): Promise<Order> {
    currentLease(`order:${id}`);
    return Promise.resolve({ id });
  }

  @Locked('order:<id>', { wait: 1 })
  @Mutation(() => String)
  pay(@Args('id', { type: () => ID }) id: string): Promise<string> {
    if (id === '13') throw new ConflictException('sold out');
    return Promise.resolve(currentLease().key);
  }

  @Mutation(() => String)
  @UseLock((context) => `order:${GqlExecutionContext.create(context).getArgs<Order>().id}`, { wait: 0 })
  payWithUseLock(@Args('id', { type: () => ID }) _id: string): string {
    return currentLease().key;
  }

  @ResolveField(() => String)
  @Locked('stock:<order.id>', { wait: 0 })
  stock(@Parent() order: Order): Promise<string> {
    return Promise.resolve(currentLease().key + order.id.slice(99));
  }

  @Locked('price:<order.id>', { wait: 0, onBusy: 'skip' })
  @ResolveField(() => String, { nullable: true })
  price(@Parent() order: Order): Promise<string | undefined> {
    return Promise.resolve(currentLease().key + order.id.slice(99));
  }
}

@Injectable({ scope: Scope.REQUEST })
@Resolver()
class PerRequest {
  @Query(() => String)
  @Locked('order:<id>', { wait: 0 })
  perRequest(@Args('id', { type: () => ID }) id: string): Promise<string> {
    return Promise.resolve(currentLease().key + id.slice(99));
  }
}

@Resolver()
class FromFactory {
  readonly gate = new Gate();

  @Mutation(() => String)
  @UseLock(() => 'report')
  @UseInterceptors({ intercept: (_context, next) => next.handle().pipe(timeout({ first: 1, with: () => of('late') })) })
  async buildReport(): Promise<string> {
    await this.gate.pass();
    return 'built';
  }
}

describe('GraphQL', () => {
  let app: INestApplication<Server>;
  const start = (config: Partial<ApolloDriverConfig> = {}) => {
    const graphql = GraphQLModule.forRoot<ApolloDriverConfig>({
      driver: ApolloDriver,
      autoSchemaFile: true,
      ...config,
    });
    const fromFactory = { provide: FromFactory, useFactory: () => new FromFactory() };
    return serve({ imports: [graphql], providers: [Orders, PerRequest, fromFactory] });
  };
  const execute = async (query: string, server = app.getHttpServer()): Promise<unknown> => {
    const { body } = await request(server).post('/graphql').send({ query });
    return body as unknown;
  };
  const busyError = (path: string) => ({
    extensions: { code: 'LOCK_BUSY', status: 409 },
    message: 'The resource is in use. Try again later.',
    path: path.split('.'),
    locations: expect.anything(),
  });

  beforeAll(async () => {
    app = await start();
  });
  afterAll(() => app.close());

  it('locks queries, mutations and field resolvers, with the decorators in either order', async () => {
    expect(await execute('{ order(id: "7") { id stock price } perRequest(id: "8") }')).toEqual({
      data: { order: { id: '7', stock: 'stock:7', price: 'price:7' }, perRequest: 'order:8' },
    });
    expect(await execute('mutation { pay(id: "7") payWithUseLock(id: "7") }')).toEqual({
      data: { pay: 'order:7', payWithUseLock: 'order:7' },
    });
  });

  it('holds the lock of @UseLock after a timeout, also for a resolver from a factory', async () => {
    const [locks, { gate }] = [app.get(LockService), app.get(FromFactory)];
    expect(await execute('mutation { buildReport }')).toEqual({ data: { buildReport: 'late' } });

    await using lease = await locks.tryAcquire('report');
    gate.open();
    expect(lease?.key).toBeUndefined();
    await locks.using('report', () => undefined);
  });

  it.each([
    ['order', '{ order(id: "7") { id } }', 'order:7'],
    ['perRequest', '{ perRequest(id: "7") }', 'order:7'],
    ['payWithUseLock', 'mutation { payWithUseLock(id: "7") }', 'order:7'],
  ])('reports a busy lock as a GraphQL error without the key: %s', async (path, query, key) => {
    const body = await app.get(LockService).using(key, () => execute(query));
    expect(body).toEqual({ data: null, errors: [busyError(path)] });
    expect(JSON.stringify(body)).not.toContain(key);
  });

  it('reports a busy field with the message for developers, because NestJS runs no filters for field resolvers', async () => {
    const body = await app.get(LockService).using('stock:7', () => execute('{ order(id: "7") { id stock } }'));
    const message = expect.stringContaining('The lock is held by another caller.');
    const busy = busyError('order.stock');
    const { version } = JSON.parse(readFileSync('node_modules/@nestjs/apollo/package.json', 'utf8')) as {
      version: string;
    };
    // Later versions replace the code of every HttpException.
    const originalError = { code: 'LOCK_BUSY', message: busy.message, statusCode: 409 };
    const extensions = /^(1[23]\.|14\.0\.)/.test(version)
      ? busy.extensions
      : { code: 'INTERNAL_SERVER_ERROR', status: 409, originalError };
    expect(body).toEqual({ data: null, errors: [{ ...busy, message, extensions }] });
    expect(JSON.stringify(body)).not.toContain('stock:7');
  });

  it('reports a busy field in the same format when filters are enabled for field resolvers', async () => {
    const otherApp = await start({
      fieldResolverEnhancers: ['filters', 'interceptors'],
      includeStacktraceInErrorResponses: true,
    });
    const query = '{ order(id: "7") { id stock } }';
    const body = await otherApp.get(LockService).using('stock:7', () => execute(query, otherApp.getHttpServer()));
    expect(body).toMatchObject({ data: null, errors: [{ extensions: { code: 'LOCK_BUSY', status: 409 } }] });
    expect(JSON.stringify(body)).not.toContain('stock:7');
    await otherApp.close();
  });

  it('reports a wait timeout without the key', async () => {
    const body = await app.get(LockService).using('order:7', () => execute('mutation { pay(id: "7") }'));
    expect(body).toMatchObject({ errors: [{ extensions: { code: 'LOCK_TIMEOUT', status: 423 } }] });
    expect(JSON.stringify(body)).not.toContain('order:7');
  });

  it('lets the resolver of a nullable field skip', async () => {
    const body = await app.get(LockService).using('price:7', () => execute('{ order(id: "7") { id price } }'));
    expect(body).toEqual({ data: { order: { id: '7', price: null } } });
  });

  it("passes on the resolver's errors unchanged", async () => {
    const body = await execute('mutation { pay(id: "13") }');
    expect(body).toMatchObject({
      errors: [{ message: 'sold out', extensions: { originalError: { statusCode: 409 } } }],
    });
  });

  it("rejects `onBusy: 'skip'` on a query at startup", async () => {
    @Resolver()
    class Skips {
      @Query(() => String)
      @Locked('a', { onBusy: 'skip' })
      skips(): Promise<string | undefined> {
        return Promise.resolve('');
      }
    }
    await expect(boot({ providers: [Skips] })).rejects.toThrow(/Skips.skips must not be 'skip': it is a GraphQL query/);
  });
});
