import { jest } from '@jest/globals';
import { ServiceUnavailableException } from '@nestjs/common';
import { HealthCheckService, TerminusModule } from '@nestjs/terminus';
import { Test, type TestingModule } from '@nestjs/testing';
import { LockModule, memory } from 'nestjs-locked';
import { LockHealthIndicator } from 'nestjs-locked/terminus';
import { setReadOnlyCheck } from '../../../lib/core/backend/read-only-check.js';
import { every } from '../../../lib/core/recipes/jobs/schedule/schedule.js';
import { blackhole, fails } from '../../support/core/faulty-backend.js';
import { failure, Fixture, watch } from '../../support/core/fixture.js';
import { DEGRADED } from '../../support/nestjs-version.js';

describe('LockHealthIndicator', () => {
  let fixture: Fixture;
  let app: TestingModule;
  let health: HealthCheckService;

  beforeEach(async () => {
    fixture = new Fixture();
    const imports = [
      LockModule.forRoot({ backends: { default: memory(), ledger: fixture.backend } }),
      TerminusModule.forRoot({ logger: false }),
    ];
    app = await Test.createTestingModule({ imports, providers: [LockHealthIndicator] }).compile();
    health = app.get(HealthCheckService);
  });
  afterEach(() => app.close());

  test("fails the check for the backend that is down, without the driver's message", async () => {
    const indicator = app.get(LockHealthIndicator);
    const check = () =>
      health.check([() => indicator.pingCheck('locks'), () => indicator.pingCheck('ledger', { backend: 'ledger' })]);
    expect((await check()).info).toEqual({ locks: { status: 'up' }, ledger: { status: 'up' } });
    fixture.backend.always.ping = fails(new Error('connect ECONNREFUSED db.internal'));
    const error = await failure(check());
    expect(error).toBeInstanceOf(ServiceUnavailableException);
    expect((error as ServiceUnavailableException).getResponse()).toMatchObject({
      info: { locks: { status: 'up' } },
      error: { ledger: { status: 'down', message: 'The lock backend is unavailable (LOCK_BACKEND).' } },
    });
  });

  test('reports down after its timeout if the backend hangs', async () => {
    fixture.backend.always.ping = blackhole;
    expect(await new LockHealthIndicator(fixture.locker).pingCheck('locks', { timeout: '20ms' })).toEqual({
      locks: { status: 'down', message: 'The lock backend did not respond within 20 ms.' },
    });
  });

  test('waits a quarter of its timeout for a write probe that is blocked', async () => {
    setReadOnlyCheck(fixture.backend, () => new Promise(() => undefined));
    jest.useFakeTimers({ doNotFake: ['nextTick', 'setImmediate'] });
    try {
      const check = watch(new LockHealthIndicator(fixture.locker).pingCheck('locks'));
      await fixture.settle();
      jest.advanceTimersByTime(249);
      await fixture.settle();
      expect(check.state).toBe('pending');
      jest.advanceTimersByTime(1);
      await fixture.settle();
      expect(check.value).toEqual({ locks: { status: 'up' } });
    } finally {
      jest.useRealTimers();
    }
  });

  test('lists an overdue job without failing the check', async () => {
    const indicator = new LockHealthIndicator(fixture.locker);
    const check = () => health.check([() => indicator.pingCheck('locks', { jobsOverdueAfter: '5m' })]);
    await fixture.locker.job('secret', every(60_000), { label: 'settle' }).ring(() => 1);
    await fixture.clock.advance(120_000);
    expect((await check()).details).toEqual({ locks: { status: 'up', overdueJobs: [] } });
    await fixture.clock.advance(600_000);
    const { overdueMs } = await fixture.locker.jobStatus('secret');
    const overdueJobs = [{ job: 'settle', overdueMs }];
    expect((await check()).details).toEqual({ locks: { status: DEGRADED, overdueJobs } });
  });

  test.each([{ backend: 'unknown' }, { timeout: '3s' }, { overdue: '1m' }])(
    'rejects the options %j',
    async (options) => {
      for (const indicator of [app.get(LockHealthIndicator), new LockHealthIndicator(fixture.locker)])
        await expect(indicator.pingCheck('locks', options as never)).rejects.toMatchObject({ code: 'LOCK_OPTIONS' });
    },
  );
});
