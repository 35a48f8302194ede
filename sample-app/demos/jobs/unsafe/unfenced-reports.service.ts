import { Injectable } from '@nestjs/common';
import { plainTransaction } from 'nestjs-locked/typeorm';
import { DataSource } from 'typeorm';
import { Report, type Variant } from '../service/report.entity.js';
import { ReportsService } from '../service/reports.service.js';

/** Saves a report without fencing, so a run that resumes after a long pause still writes. */
@Injectable()
export class UnfencedReportsService {
  constructor(
    private readonly reports: ReportsService,
    private readonly dataSource: DataSource,
  ) {}

  async write(variant: Variant, tick: Date): Promise<void> {
    const report = await this.reports.generate(variant, tick);
    await plainTransaction(this.dataSource, (manager) => manager.insert(Report, report));
  }
}
