import { Controller, Injectable, Module, Post } from '@nestjs/common';
import { Cron, ScheduleModule } from '@nestjs/schedule';
import { Locked } from 'nestjs-locked';

@Injectable()
export class ReportsService {
  onRun?: () => void;

  // Each process has its own key, so that the one that receives the request runs the job.
  @Cron('* * * * * *')
  @Locked(`report:${process.pid}`, { once: 'tick' })
  async run(): Promise<void> {
    this.onRun?.();
  }
}

@Controller('reports')
export class ReportsController {
  constructor(private readonly reports: ReportsService) {}

  @Post('next')
  async waitForNextRun(): Promise<string> {
    await new Promise<void>((resolve) => (this.reports.onRun = resolve));
    return 'the job ran';
  }
}

@Module({ imports: [ScheduleModule.forRoot()], controllers: [ReportsController], providers: [ReportsService] })
export class ReportsModule {}
