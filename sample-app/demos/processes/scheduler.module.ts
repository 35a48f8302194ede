import { Injectable, Module } from '@nestjs/common';
import { ScheduleModule } from '@nestjs/schedule';
import type { Lease } from 'nestjs-locked';
import type { Variant } from '../../app/reports/report.entity.js';
import { ReportJob } from '../../app/reports/report.job.js';
import { ReportsModule } from '../../app/reports/reports.module.js';
import { ReportsService } from '../../app/reports/reports.service.js';
import { LockRunDeleteJob } from '../baselines/lock-run-delete.job.js';
import { UnlockedJob } from '../baselines/unlocked.job.js';
import { sendTickMessage } from './tick.message.js';

/** Notifies the demo runner when a run starts, so that the runner can kill or pause the process during the run. */
@Injectable()
class ObservedReportsService extends ReportsService {
  override async write(variant: Variant, tick: Date, lease?: Lease): Promise<void> {
    await sendTickMessage({ what: 'started', variant, tick: tick.getTime() });
    await super.write(variant, tick, lease);
  }
}

/** Schedules the application's job and its two baselines. */
@Module({
  imports: [ScheduleModule.forRoot(), ReportsModule],
  providers: [{ provide: ReportsService, useClass: ObservedReportsService }, UnlockedJob, LockRunDeleteJob, ReportJob],
})
export class SchedulerModule {}
