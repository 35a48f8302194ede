import type { Server } from 'node:http';
import { ApolloDriver, type ApolloDriverConfig } from '@nestjs/apollo';
import type { INestApplication } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { GraphQLModule, Query, Resolver } from '@nestjs/graphql';
import request from 'supertest';
import type { ResultKind } from '../results.js';
import { APPLICATION_OPTIONS, createModule } from './application.js';
import { type Caller, COMMON_KINDS } from './caller.js';

/** GraphQL reads any iterable as a list, and awaits its items. */
const LIST_KINDS: readonly ResultKind[] = ['array of Promises', 'generator'];

export const graphQl: Caller = {
  name: 'GraphQL',
  role: 'reader',
  kinds: [...COMMON_KINDS, ...LIST_KINDS],
  getDecorators: () => [Query('pay')],
  async start(handler, { imports, providers }, { kind }) {
    Resolver()(handler);
    const type = LIST_KINDS.includes(kind) ? '[Receipt]' : 'Receipt';
    const typeDefs = `type Receipt { data: String } type Query { pay: ${type} }`;
    const graphQlModule = GraphQLModule.forRoot<ApolloDriverConfig>({ driver: ApolloDriver, typeDefs });
    const module = createModule({ imports: [...imports, graphQlModule], providers: [...providers, handler] });
    const app = await NestFactory.create<INestApplication<Server>>(module, APPLICATION_OPTIONS);
    await app.listen(0, '127.0.0.1');
    async function call(): Promise<string> {
      const reply = await request(app.getHttpServer()).post('/graphql').send({ query: '{ pay { data } }' });
      expect(reply.body).not.toHaveProperty('errors');
      return reply.text;
    }
    return { app, call, close: () => app.close() };
  },
};
