import { Injectable } from '@nestjs/common';
import { Cron } from '@nestjs/schedule';
import { Locked } from 'nestjs-locked';
import { ReportsService } from '../../app/reports/reports.service.js';
import { tickByClock } from './tick-by-clock.js';

/**
 * What is often copied: whoever gets the lock does the job, the others skip it. The lock is gone after the run. Who comes a little
 * later does the job again; and if its holder has died, nobody does it.
 */
@Injectable()
export class LockRunDeleteJob {
  constructor(private readonly reports: ReportsService) {}

  @Cron('*/4 * * * * *')
  @Locked('lock-run-delete', { wait: 0, onBusy: 'skip' })
  async write(): Promise<void> {
    await this.reports.write('lockRunDelete', tickByClock());
  }
}
