import { jest } from '@jest/globals';
import { Logger } from '@nestjs/common';
import { Cron, ScheduleModule } from '@nestjs/schedule';
import { Locked, memory } from 'nestjs-locked';
import { DataSource } from 'typeorm';
import { allowWarnings } from '../../../support/allow-warnings.js';
import { FencingFixture } from '../../../support/fencing/fencing.fixture.js';
import { Gate } from '../../../support/gate.js';
import { boot } from '../../../support/nest/application.js';

allowWarnings(/^\[Cron\] Missed execution deadline/);

let postgres: FencingFixture;

beforeAll(async () => {
  postgres = await FencingFixture.start('postgres');
}, 120_000);

afterAll(async () => {
  await postgres.stop();
  jest.restoreAllMocks();
});

it('allows three open runs of a job with `transaction`, so that they do not use up the pool', async () => {
  const hang = new Gate();
  let openRuns = 0;
  class Report {
    @Cron('* * * * * *')
    @Locked('report', { once: 'tick', transaction: true, lease: '2s', maxHold: '2500ms' })
    async write(): Promise<void> {
      openRuns++;
      await hang.pass();
    }
  }

  // The runs that hang fail in the end, because they have lost their leases.
  jest.spyOn(Logger.prototype, 'error').mockReturnValue();
  const skipLine = new Promise<string>((resolve) => {
    jest.spyOn(Logger.prototype, 'warn').mockImplementation((line: unknown) => {
      if (String(line).includes("skips the job's ticks")) resolve(String(line));
    });
  });

  const providers = [Report, { provide: DataSource, useValue: await postgres.open() }];
  const backend = memory({ singleProcess: true });
  const app = await boot({ imports: [ScheduleModule.forRoot()], providers }, { backend });
  try {
    expect(await skipLine).toContain('Three runs of the job are still open');
    expect(openRuns).toBeLessThanOrEqual(3);
  } finally {
    hang.open();
    await app.close();
  }
}, 90_000);
