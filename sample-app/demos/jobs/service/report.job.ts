import { Injectable } from '@nestjs/common';
import { Cron } from '@nestjs/schedule';
import { currentTick, Locked } from 'nestjs-locked';
import { ReportsService } from './reports.service.js';

@Injectable()
export class ReportJob {
  constructor(private readonly reports: ReportsService) {}

  /** Runs once per tick across all instances. If an instance dies during a run, another one takes over the tick. */
  @Cron('*/4 * * * * *')
  @Locked('report', { once: 'tick', catchUp: '6h', maxHold: '30s' })
  async write(): Promise<void> {
    // The slow work comes first, so that the transaction stays short.
    const report = await this.reports.generate('once', currentTick());
    await this.reports.save(report);
  }
}
