import { jest } from '@jest/globals';
import type { Type } from '@nestjs/common';
import { Cron, Interval, SchedulerRegistry } from '@nestjs/schedule';
import { LockBackendError, Locked } from 'nestjs-locked';
import { allowWarnings } from '../../../support/allow-warnings.js';
import { HOUR, useFleet } from './fleet.js';

allowWarnings(/cannot use its lock backend/);

const fleet = useFleet();

function defineJobs(count: number, createTimer: () => MethodDecorator): Type[] {
  return Array.from({ length: count }, (_, index) => {
    class Report {
      @createTimer()
      @Locked(`report:${String(index)}`, { once: 'tick' })
      async write(): Promise<void> {}
    }
    return Report;
  });
}

describe.each<[string, () => MethodDecorator]>([
  ['@Interval', () => Interval(HOUR)],
  ['@Cron', () => Cron('0 3 * * *')],
])('the startup with many %s jobs', (_, createTimer) => {
  it('waits for one request if the backend is down', async () => {
    let requests = 0;
    let requestsBeforeTimers: number | undefined;
    jest.spyOn(fleet.backend.marks!, 'read').mockImplementation((key) => {
      if (key.toLowerCase().includes('report')) requests++;
      return Promise.reject(new LockBackendError('The server is down.', { outcome: 'unknown' }));
    });

    for (const method of ['addInterval', 'addCronJob'] as const) {
      const add = Reflect.get(SchedulerRegistry.prototype, method) as (...args: unknown[]) => void;
      jest.spyOn(SchedulerRegistry.prototype, method).mockImplementation(function (this: unknown, ...args: unknown[]) {
        requestsBeforeTimers ??= requests;
        add.apply(this, args);
      });
    }

    await fleet.start(defineJobs(10, createTimer));
    expect(fleet.warnings.filter((warning) => warning.includes('is not available yet'))).toHaveLength(1);
    // The status of a job has two marks.
    expect(requestsBeforeTimers).toBeLessThanOrEqual(2);
  });

  it('inspects each timer a fixed number of times', async () => {
    const countInspections = async (jobs: number): Promise<number> => {
      const providers = defineJobs(jobs, createTimer);
      const [entries, metadata] = [jest.spyOn(Object, 'entries'), jest.spyOn(Reflect, 'getMetadata')];
      await fleet.stop(await fleet.start(providers));
      const listed = entries.mock.results.reduce((sum, { value }) => sum + (value as unknown[]).length, 0);
      const count = listed + metadata.mock.calls.length;
      entries.mockRestore();
      metadata.mockRestore();
      return count;
    };

    expect(await countInspections(100)).toBeLessThanOrEqual(10 * (await countInspections(10)));
  });
});
