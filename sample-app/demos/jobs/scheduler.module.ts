import { Injectable, Module } from '@nestjs/common';
import { ScheduleModule } from '@nestjs/schedule';
import type { Report, Variant } from './service/report.entity.js';
import { ReportJob } from './service/report.job.js';
import { ReportsModule } from './service/reports.module.js';
import { ReportsService } from './service/reports.service.js';
import { LockRunDeleteJob } from './unsafe/lock-run-delete.job.js';
import { UnfencedReportsService } from './unsafe/unfenced-reports.service.js';
import { UnlockedJob } from './unsafe/unlocked.job.js';
import { sendTickMessage } from './tick.message.js';

/** Notifies the demo runner when a run starts, so that the runner can kill or pause the process during the run. */
@Injectable()
class ObservedReportsService extends ReportsService {
  override async generate(variant: Variant, tick: Date): Promise<Report> {
    await sendTickMessage({ what: 'started', variant, tick: tick.getTime() });
    return await super.generate(variant, tick);
  }
}

/** Schedules the application's job and its two baselines. */
@Module({
  imports: [ScheduleModule.forRoot(), ReportsModule],
  providers: [
    { provide: ReportsService, useClass: ObservedReportsService },
    UnfencedReportsService,
    UnlockedJob,
    LockRunDeleteJob,
    ReportJob,
  ],
})
export class SchedulerModule {}
