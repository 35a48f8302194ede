import { setTimeout } from 'node:timers/promises';
import { Injectable } from '@nestjs/common';
import type { Lease } from 'nestjs-locked';
import { fencedTransaction, plainTransaction } from 'nestjs-locked/typeorm';
import { DataSource, type EntityManager } from 'typeorm';
import { Report, type Way } from './report.entity.js';

/** How long it takes to make a report. */
const WORK_MS = 500;

@Injectable()
export class ReportsService {
  constructor(private readonly dataSource: DataSource) {}

  /**
   * The slow work first, then a short transaction.
   *
   * @param guardedBy the lease of a job with `once: 'tick'`: only its present holder can write, and only once for each tick
   */
  async write(way: Way, tick: Date, guardedBy?: Lease): Promise<void> {
    await setTimeout(WORK_MS);
    const save = async (manager: EntityManager): Promise<void> => {
      await manager.insert(Report, { way, tick: tick.getTime() });
    };
    await (guardedBy
      ? fencedTransaction(this.dataSource, guardedBy, { tick }, save)
      : plainTransaction(this.dataSource, save));
  }

  /** How often each tick was done, by the time when it was due. */
  async runs(way: Way): Promise<Map<number, number>> {
    const rows = await this.dataSource
      .createQueryBuilder(Report, 'report')
      .select('tick')
      .addSelect('count(*)', 'runs')
      .where({ way })
      .groupBy('tick')
      .getRawMany<{ tick: string; runs: string }>();
    return new Map(rows.map(({ tick, runs }) => [Number(tick), Number(runs)]));
  }
}
