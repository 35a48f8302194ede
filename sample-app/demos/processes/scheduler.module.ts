import { Module } from '@nestjs/common';
import { ScheduleModule } from '@nestjs/schedule';
import { LockRunDeleteJob } from './lock-run-delete.job.js';
import { ReportJob } from './report.job.js';
import { ReportsModule } from './reports.module.js';
import { UnlockedJob } from './unlocked.job.js';

/** The same job in three ways. */
@Module({
  imports: [ScheduleModule.forRoot(), ReportsModule],
  providers: [UnlockedJob, LockRunDeleteJob, ReportJob],
})
export class SchedulerModule {}
