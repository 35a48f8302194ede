import 'reflect-metadata';
import { Injectable, Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { Locked, LockModule } from 'nestjs-locked';
import type { Benchmark, Metrics } from './support/benchmark.js';
import { runInChild } from './support/child.js';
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

export async function callLatency({ method, ms }: { method: keyof Orders; ms: number }): Promise<Metrics> {
  const app = await NestFactory.createApplicationContext(App, { logger: false });
  const orders = app.get(Orders);
  let call = 0;
  const metrics = await timePairs(ms, () => orders[method](String(call++ % 1000)));
  await app.close();
  return metrics;
}

export const decorator: Benchmark = {
  name: 'An uncontended call of a @Locked method, in memory',
  settings: 'sequential calls, 1,000 keys',
  cases: {
    'plain async method': ({ ms }) => runInChild('decorator.bench', callLatency, { method: 'plain', ms }),
    '@Locked method': ({ ms }) => runInChild('decorator.bench', callLatency, { method: 'locked', ms }),
  },
};
