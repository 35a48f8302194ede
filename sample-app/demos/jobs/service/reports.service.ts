import { setTimeout } from 'node:timers/promises';
import { Injectable } from '@nestjs/common';
import { InjectRepository } from '@nestjs/typeorm';
import { Locked } from 'nestjs-locked';
import { Repository } from 'typeorm';
import { Report, type Variant } from './report.entity.js';

/** The simulated time to generate a report. */
const WORK_MS = 500;

@Injectable()
export class ReportsService {
  constructor(@InjectRepository(Report) private readonly reports: Repository<Report>) {}

  async generate(variant: Variant, tick: Date): Promise<Report> {
    await setTimeout(WORK_MS);
    return this.reports.create({ way: variant, tick: tick.getTime() });
  }

  /** Joins the job's lock. The fencing check rejects a run that has lost it. */
  @Locked('report', { transaction: true })
  async save(report: Report): Promise<void> {
    // If an instance dies just after this COMMIT, another one repeats the tick.
    if (await this.reports.existsBy({ way: report.way, tick: report.tick })) return;
    await this.reports.insert(report);
  }

  /** Returns the number of runs for each tick, keyed by the tick's scheduled time. */
  async countRuns(variant: Variant): Promise<Map<number, number>> {
    const rows = await this.reports
      .createQueryBuilder('report')
      .select('tick')
      .addSelect('count(*)', 'runs')
      .where({ way: variant })
      .groupBy('tick')
      .getRawMany<{ tick: string; runs: string }>();
    return new Map(rows.map(({ tick, runs }) => [Number(tick), Number(runs)]));
  }
}
