import { Injectable } from '@nestjs/common';
import { Cron } from '@nestjs/schedule';
import { UnfencedReportsService } from './unfenced-reports.service.js';
import { getNearestTick } from '../nearest-tick.js';

/** `@Cron` without a lock: every instance has its own timer, so every instance runs the job. */
@Injectable()
export class UnlockedJob {
  constructor(private readonly reports: UnfencedReportsService) {}

  @Cron('*/4 * * * * *')
  async write(): Promise<void> {
    await this.reports.write('unlocked', getNearestTick());
  }
}
