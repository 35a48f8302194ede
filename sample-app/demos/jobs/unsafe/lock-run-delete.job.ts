import { Injectable } from '@nestjs/common';
import { Cron } from '@nestjs/schedule';
import { Locked } from 'nestjs-locked';
import { UnfencedReportsService } from './unfenced-reports.service.js';
import { getNearestTick } from '../nearest-tick.js';

/**
 * A common but unsafe pattern: the instance that gets the lock runs the job, and the others skip it. The lock is
 * released after the run, so an instance whose timer fires late repeats the job. If the holder dies, the tick is lost.
 */
@Injectable()
export class LockRunDeleteJob {
  constructor(private readonly reports: UnfencedReportsService) {}

  @Cron('*/4 * * * * *')
  @Locked('lock-run-delete', { wait: 0, onBusy: 'skip' })
  async write(): Promise<void> {
    await this.reports.write('lockRunDelete', getNearestTick());
  }
}
