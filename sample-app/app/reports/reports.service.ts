import { setTimeout } from 'node:timers/promises';
import { Injectable } from '@nestjs/common';
import type { Lease } from 'nestjs-locked';
import { fencedTransaction, plainTransaction } from 'nestjs-locked/typeorm';
import { DataSource, type EntityManager } from 'typeorm';
import { Report, type Variant } from './report.entity.js';

/** The simulated time to generate a report. */
const WORK_MS = 500;

@Injectable()
export class ReportsService {
  constructor(private readonly dataSource: DataSource) {}

  /**
   * Generates a report and saves it. The slow work comes first, so that the transaction stays short.
   *
   * @param lease the lease of a job with `once: 'tick'`. The fencing check then rejects a write from a stale
   * holder, and a second write for the same tick.
   */
  async write(variant: Variant, tick: Date, lease?: Lease): Promise<void> {
    await setTimeout(WORK_MS);
    const save = async (manager: EntityManager): Promise<void> => {
      await manager.insert(Report, { way: variant, tick: tick.getTime() });
    };
    await (lease ? fencedTransaction(this.dataSource, lease, { tick }, save) : plainTransaction(this.dataSource, save));
  }

  /** Returns the number of runs for each tick, keyed by the tick's scheduled time. */
  async countRuns(variant: Variant): Promise<Map<number, number>> {
    const rows = await this.dataSource
      .createQueryBuilder(Report, 'report')
      .select('tick')
      .addSelect('count(*)', 'runs')
      .where({ way: variant })
      .groupBy('tick')
      .getRawMany<{ tick: string; runs: string }>();
    return new Map(rows.map(({ tick, runs }) => [Number(tick), Number(runs)]));
  }
}
