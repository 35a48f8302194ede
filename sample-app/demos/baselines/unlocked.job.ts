import { Injectable } from '@nestjs/common';
import { Cron } from '@nestjs/schedule';
import { ReportsService } from '../../app/reports/reports.service.js';
import { tickByClock } from './tick-by-clock.js';

/** The schedule alone: every instance has its own timer, and all of them do the job. */
@Injectable()
export class UnlockedJob {
  constructor(private readonly reports: ReportsService) {}

  @Cron('*/4 * * * * *')
  async write(): Promise<void> {
    await this.reports.write('unlocked', tickByClock());
  }
}
