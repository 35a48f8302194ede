import { Injectable, Module } from '@nestjs/common';
import { ScheduleModule } from '@nestjs/schedule';
import type { Lease } from 'nestjs-locked';
import type { Way } from '../../app/reports/report.entity.js';
import { ReportJob } from '../../app/reports/report.job.js';
import { ReportsModule } from '../../app/reports/reports.module.js';
import { ReportsService } from '../../app/reports/reports.service.js';
import { LockRunDeleteJob } from '../baselines/lock-run-delete.job.js';
import { UnlockedJob } from '../baselines/unlocked.job.js';
import { tellNews } from './tick.news.js';

/** Notifies the demo runner when a run starts, so that the runner can kill or pause the process during the run. */
@Injectable()
class ObservedReportsService extends ReportsService {
  override async write(way: Way, tick: Date, guardedBy?: Lease): Promise<void> {
    await tellNews({ what: 'begun', way, tick: tick.getTime() });
    await super.write(way, tick, guardedBy);
  }
}

/** Schedules the application's job and its two baselines. */
@Module({
  imports: [ScheduleModule.forRoot(), ReportsModule],
  providers: [{ provide: ReportsService, useClass: ObservedReportsService }, UnlockedJob, LockRunDeleteJob, ReportJob],
})
export class SchedulerModule {}
