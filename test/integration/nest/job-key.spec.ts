import { Injectable } from '@nestjs/common';
import { Cron, ScheduleModule } from '@nestjs/schedule';
import { Locked } from 'nestjs-locked';
import { boot } from '../../support/nest/application.js';

it('refuses at startup a job whose key was built from a missing value, because a failed tick is only logged', async () => {
  @Injectable()
  class Reports {
    @Cron('0 3 * * *')
    @Locked(`report-${String(process.env['LOCKED_UNSET_REGION'])}`, { once: 'tick' })
    send(): Promise<void> {
      return Promise.resolve();
    }
  }

  await expect(boot({ imports: [ScheduleModule.forRoot()], providers: [Reports] })).rejects.toThrow(
    'key-record-missing-value',
  );
});
