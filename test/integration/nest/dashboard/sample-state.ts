/* Invented states for the layout tests and the screenshots. They contain every kind of row that the page can show. */

import type { HolderInfo, JobInfo, LockInfo, WaiterInfo } from 'nestjs-locked';
import { createJobState, type JobStateCode } from '../../../../lib/core/operations/job-state.js';
import type { DashboardState } from '../../../../lib/nest/dashboard/dashboard.messages.js';

export const NOW = Date.parse('2026-03-10T14:32:10Z');

const ago = (seconds: number): Date => new Date(NOW - seconds * 1_000);

const createOrigin = (number: number) => ({ instance: `web-${number}`, host: `node-${number}`, pid: 1_187 * number });

function createProcess(number: number) {
  return { ...createOrigin(number), lastHeartbeat: ago(0), heartbeatAgeMs: 400, isSilent: false };
}

export function createHolder(process: number, method: string, age: number, rest: Partial<HolderInfo> = {}): HolderInfo {
  return {
    ...createProcess(process),
    ...{ id: `0000000${process}-${age}`, token: String(ago(age).getTime() * 1_000 + age * 7_919), mode: 'exclusive' },
    ...{ permits: undefined, role: undefined, method, label: undefined, callers: 1, revocation: undefined },
    ...{ since: ago(age), ageMs: age * 1_000, waitsFor: [] },
    ...rest,
  };
}

export function createWaiter(process: number, method: string, count: number, wait: number): WaiterInfo {
  return { ...createProcess(process), mode: 'exclusive', count, method, label: undefined, longestWaitMs: wait * 1_000 };
}

export function createLock(key: string, holders: HolderInfo[], waiters: WaiterInfo[] = []): LockInfo {
  const waiting = waiters.reduce((sum, { count }) => sum + count, 0);
  const longestWaitMs = waiters[0]?.longestWaitMs ?? 0;
  return { key, state: 'held', holders, unknownHolders: 0, expiresInMs: 8_000, waiters, waiting, longestWaitMs };
}

const INVALID = { ...createJobState('invalid'), reason: 'The job record is invalid.' };

const createState = (code: JobStateCode, age: number) => ({
  ...createJobState(code),
  since: ago(age),
  ageMs: age * 1_000,
});

export function createJob(
  key: string,
  method: string,
  period: number,
  age: number,
  outcome: 'done' | 'failed',
): JobInfo {
  const endedAt = ago(age - 12);
  const hasFailed = outcome === 'failed';
  const problems = [
    ...(age > period ? [createState('overdue', age - period)] : []),
    ...(hasFailed ? [createState('failing', age - 12)] : []),
  ];
  return {
    ...{
      key,
      method,
      error: undefined,
      running: undefined,
      paused: undefined,
      intervalMs: undefined,
    },
    states: problems.length > 0 ? problems : [createJobState('scheduled')],
    lastRun: { tick: ago(age), startedAt: ago(age), endedAt, outcome, ...createOrigin(2) },
    lastSuccess: hasFailed ? ago(age + period - 12) : endedAt,
    lastError: hasFailed ? { name: 'TimeoutError', code: 'ETIMEDOUT', at: endedAt } : undefined,
    failingMs: hasFailed ? (age - 12) * 1_000 : 0,
    nextDue: ago(age - period),
    overdueMs: Math.max(0, age - period) * 1_000,
  };
}

/** A job whose last run took 12 s, and whose current run is `age` seconds old. */
export function createRunningJob(key: string, period: number, age: number, code: JobStateCode): JobInfo {
  return {
    ...createJob(key, 'ExportJob.run', period, age + period, 'done'),
    running: { tick: ago(age), startedAt: ago(age), ...createOrigin(1) },
    states: [{ ...createState(code, age), process: createOrigin(1) }],
    nextDue: ago(age - period),
    overdueMs: Math.max(0, age - period) * 1_000,
  };
}

const order = createHolder(2, 'OrdersService.cancel', 9, { waitsFor: ['shop:sku:lamp'] });
const sku = createHolder(3, 'StockService.recount', 8, { waitsFor: ['shop:order:1042'] });
const payout = createHolder(1, 'PayoutsService.pay', 252);
const invoice = createHolder(2, 'InvoicesService.settle', 6, { waitsFor: ['shop:account:a'] });

export const EMPTY_STATE: DashboardState = {
  ...{ backend: 'default', backends: ['default'], kind: 'redis', namespace: 'shop', allowRevoke: false },
  ...{
    outage: undefined,
    locks: [],
    unlistedKeys: 0,
    formerLeaders: [],
    chains: [],
    gaps: [],
    jobs: [],
    jobsError: undefined,
  },
};

export const INCIDENT_STATE: DashboardState = {
  ...EMPTY_STATE,
  backends: ['default', 'ledger'],
  allowRevoke: true,
  locks: [
    createLock(
      'shop:account:a',
      [payout],
      [createWaiter(2, 'PayoutsService.pay', 9, 28), createWaiter(3, 'PayoutsService.pay', 5, 21)],
    ),
    createLock('shop:order:1042', [order], [createWaiter(3, 'StockService.recount', 1, 7)]),
    createLock('shop:sku:lamp', [sku], [createWaiter(2, 'OrdersService.cancel', 1, 7)]),
    createLock('shop:partner:north', [
      createHolder(1, 'QuotesService.quote', 4, { mode: 'shared', permits: 5 }),
      createHolder(3, 'QuotesService.quote', 3, { mode: 'shared', permits: 5 }),
    ]),
    createLock('shop:outbox', [createHolder(3, 'OutboxRelay.run', 19_020, { role: 'leader' })]),
  ],
  chains: [
    {
      isCycle: true,
      links: [
        { key: 'shop:order:1042', holder: order },
        { key: 'shop:sku:lamp', holder: sku },
      ],
    },
  ],
  jobs: [
    createJob('shop:report:hourly', 'ReportJob.run', 3_600, 1_930, 'done'),
    createJob('shop:sync:prices', 'PricesJob.sync', 600, 1_330, 'failed'),
  ],
};

/** No caller waits and no job is late, but a transfer hangs and a job fails. */
export const FAILING_STATE: DashboardState = {
  ...EMPTY_STATE,
  allowRevoke: true,
  locks: [
    createLock('shop:account:x', [createHolder(1, 'Accounts.transfer', 252, { otherKeys: ['shop:account:y'] })]),
    createLock('shop:account:y', [createHolder(1, 'Accounts.transfer', 251, { otherKeys: ['shop:account:x'] })]),
    createLock('shop:cart:7', [createHolder(2, 'Carts.checkOut', 2)]),
    createLock('shop:outbox', [createHolder(3, 'OutboxRelay.run', 19_020, { role: 'leader' })]),
  ],
  jobs: [
    createJob('shop:report:hourly', 'ReportJob.run', 3_600, 1_930, 'done'),
    createJob('shop:sync:prices', 'PricesJob.sync', 600, 130, 'failed'),
  ],
};

/** One job in each state. */
export const JOBS_STATE: DashboardState = {
  ...EMPTY_STATE,
  allowRevoke: true,
  jobs: [
    createJob('shop:cron', 'ReportJob.run', 3_600, 1_930, 'done'),
    { ...createJob('shop:interval', 'PollJob.run', 60, 50, 'done'), intervalMs: 60_000 },
    createRunningJob('shop:running', 600, 1, 'running'),
    createRunningJob('shop:hung', 3_600, 4_000, 'delaysNextRun'),
    createRunningJob('shop:late', 600, 40, 'pastMaxHold'),
    createRunningJob('shop:silent', 600, 8, 'notResponding'),
    createRunningJob('shop:killed', 600, 30, 'interrupted'),
    createJob('shop:failing', 'PricesJob.sync', 600, 130, 'failed'),
    createJob('shop:overdue', 'MailJob.send', 600, 1_330, 'done'),
    {
      ...createJob('shop:paused', 'BillingJob.run', 600, 1_330, 'failed'),
      paused: { since: ago(900), reason: 'The bank is down' },
      overdueMs: 0,
      states: [createState('paused', 900)],
    },
    {
      ...createJob('shop:invalid', 'CleanupJob.run', 60, 0, 'done'),
      ...{ lastRun: undefined, lastSuccess: undefined, nextDue: undefined, error: 'The job record is invalid.' },
      states: [INVALID],
    },
  ],
};

export const SCRIPT_KEY = 'shop:<script>document.title="injected"</script><img src=x onerror=alert(1)>';

export const UNUSUAL_STATE: DashboardState = {
  ...INCIDENT_STATE,
  gaps: [{ code: 'unreadable', message: '2 heartbeats are invalid, or come from a newer release.' }],
  locks: [
    createLock(SCRIPT_KEY, [createHolder(1, '<b>Orders</b>.place', 31, { host: '<i>node</i>' })]),
    createLock('shop:invoice:77', [invoice]),
    createLock('shop:file:\u202Efdp.exe', [
      createHolder(3, 'Files.scan', 44, { isSilent: true, heartbeatAgeMs: 40_000 }),
    ]),
    createLock(`shop:${'long'.repeat(40)}`, [
      createHolder(2, 'Catalog.read', 70, {
        mode: 'shared',
        callers: 3,
        revocation: { reason: 'The import hangs', isConfirmed: true },
      }),
    ]),
    createLock('shop:export', [createHolder(1, 'ExportJob.run', 10, { role: 'job' })]),
    {
      ...createLock('shop:legacy', [], [createWaiter(1, 'Import.run', 1, 3)]),
      state: 'heldByUnknown',
      unknownHolders: 1,
    },
  ],
  chains: [
    {
      isCycle: false,
      links: [
        { key: undefined, holder: undefined },
        { key: 'shop:invoice:77', holder: invoice },
        { key: 'shop:account:a', holder: payout },
      ],
    },
  ],
  jobs: [
    createRunningJob('shop:export', 600, 10, 'running'),
    {
      ...createJob('shop:cleanup', 'CleanupJob.run', 60, 0, 'done'),
      ...{ lastRun: undefined, lastSuccess: undefined, nextDue: undefined, error: 'The job record is invalid.' },
      states: [INVALID],
    },
  ],
};
