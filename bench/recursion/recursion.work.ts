import { Injectable, Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { TypeOrmModule } from '@nestjs/typeorm';
import { Locked, LockModule } from 'nestjs-locked';
import { DataSource } from 'typeorm';
import { Item } from '../sql/support/item.entity.js';
import type { Metrics } from '../support/benchmark.js';

export interface RecursionOptions {
  readonly url: string;
  readonly levels: number;
  /** How long to measure each method, in ms. */
  readonly ms: number;
}

/** The same for every depth, so that all cases run equally optimised code. The writes are slower, and get fewer. */
export const WARM_UP_LEVELS = { withoutWrites: 40_000, withWrites: 4_000 };

@Injectable()
class Importer {
  constructor(private readonly dataSource: DataSource) {}

  @Locked('import')
  async plain(levels: number): Promise<void> {
    if (levels > 1) await this.plain(levels - 1);
  }

  @Locked('import', { transaction: true })
  async joined(levels: number): Promise<void> {
    if (levels > 1) await this.joined(levels - 1);
  }

  @Locked('import', { transaction: true })
  async writing(levels: number): Promise<void> {
    await this.dataSource.getRepository(Item).update({ id: 0 }, { stock: levels });
    if (levels > 1) await this.writing(levels - 1);
  }
}

/** Rejects with LockLostError if a recursion outlasts its lease. */
export async function measureRecursion(options: RecursionOptions): Promise<Metrics> {
  @Module({
    imports: [
      TypeOrmModule.forRoot({ type: 'postgres', url: options.url, entities: [Item] }),
      LockModule.forRoot({ backend: 'memory:' }),
    ],
    providers: [Importer],
  })
  class AppModule {}

  const app = await NestFactory.createApplicationContext(AppModule, { logger: ['error', 'warn'] });
  const importer = app.get(Importer);
  const { withoutWrites, withWrites } = WARM_UP_LEVELS;
  try {
    return {
      'plain: CPU ms': await measureCpu((levels) => importer.plain(levels), withoutWrites, options),
      'joined: CPU ms': await measureCpu((levels) => importer.joined(levels), withoutWrites, options),
      'joined, with writes: CPU ms': await measureCpu((levels) => importer.writing(levels), withWrites, options),
    };
  } finally {
    await app.close();
  }
}

/** @returns the user and system time of the process for one whole recursion, in ms */
async function measureCpu(
  recurse: (levels: number) => Promise<void>,
  warmUpLevels: number,
  { levels, ms }: RecursionOptions,
): Promise<number> {
  for (let done = 0; done < warmUpLevels; done += levels) await recurse(levels);

  const before = process.cpuUsage();
  const until = performance.now() + ms;
  let count = 0;
  do {
    await recurse(levels);
    count++;
  } while (performance.now() < until);

  const { user, system } = process.cpuUsage(before);
  return (user + system) / 1000 / count;
}
