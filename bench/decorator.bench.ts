import 'reflect-metadata';
import { Injectable, Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { Locked, LockModule } from 'nestjs-locked';
import type { Bench, Figures } from './support/bench.js';
import { inChild } from './support/child.js';
import { timePairs } from './support/pairs.js';

@Injectable()
class Orders {
  async plain(id: string): Promise<string> {
    return await Promise.resolve(id);
  }

  @Locked('order:<id>')
  async locked(id: string): Promise<string> {
    return await Promise.resolve(id);
  }
}

@Module({ imports: [LockModule.forRoot({ backend: 'memory:' })], providers: [Orders] })
class App {}

export async function callLatency({ method, ms }: { method: keyof Orders; ms: number }): Promise<Figures> {
  const app = await NestFactory.createApplicationContext(App, { logger: false });
  const orders = app.get(Orders);
  let call = 0;
  const figures = await timePairs(ms, () => orders[method](String(call++ % 1000)));
  await app.close();
  return figures;
}

export const decorator: Bench = {
  name: 'An uncontended call of a @Locked method, in memory',
  settings: 'one call after another, 1,000 keys',
  contestants: {
    'plain async method': ({ ms }) => inChild('decorator.bench', callLatency, { method: 'plain', ms }),
    '@Locked method': ({ ms }) => inChild('decorator.bench', callLatency, { method: 'locked', ms }),
  },
};
