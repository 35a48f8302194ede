// Lets each callback hang in its own application, and ends its lease. All cases run side by side, because they mostly
// wait. Kafka and RabbitMQ are in test/faults/messages.
import { setTimeout as sleep } from 'node:timers/promises';
import { jest } from '@jest/globals';
import { Logger, type Provider } from '@nestjs/common';
import { ScheduleModule } from '@nestjs/schedule';
import { LockService, memory } from 'nestjs-locked';
import { DataSource } from 'typeorm';
import { allowWarnings } from '../../../support/allow-warnings.js';
import { FencingFixture } from '../../../support/fencing/fencing.fixture.js';
import { Gate } from '../../../support/gate.js';
import { boot } from '../../../support/nest/application.js';
import { pollUntil } from '../../../support/timing/poll-until.js';
import { HUNG_CALLBACKS, type HungCallback, KEY, type LeaseEnd, type Outcome } from './callbacks.js';

allowWarnings(/^\[Cron\] Missed execution deadline/, /^\[Cron\] error in callback/);

const LEASE_MS = 6_000;
/** Longer than the lease, as in the manual. PostgreSQL has then ended an idle transaction, which blocks the fence row. */
const MAX_HOLD_MS = 7_000;
/** Only detects a failure. */
const PATIENCE_MS = 30_000;
/** How long a case watches for something that must not happen. It covers three ticks, and a leader's pause. */
const WATCH_MS = 3_000;

const CASES = HUNG_CALLBACKS.flatMap((callback) =>
  Object.entries(callback.expected).map(([end, expected]) => ({ callback, end: end as LeaseEnd, expected })),
);

const fixtures: FencingFixture[] = [];
let postgres: FencingFixture;
let results: PromiseSettledResult<Outcome>[];

async function openDatabase(engine: HungCallback['database']): Promise<DataSource | undefined> {
  if (engine === undefined) return undefined;
  if (engine === 'postgres') return await postgres.open({ poolSize: 4 });

  const sqlite = await FencingFixture.start('sqlite');
  fixtures.push(sqlite);
  return await sqlite.open();
}

/** Closes the data source at shutdown, as TypeOrmModule does. */
function provideDataSource(dataSource: DataSource): Provider[] {
  return [
    { provide: DataSource, useValue: dataSource },
    { provide: 'closer', useValue: { onApplicationShutdown: () => dataSource.destroy() } },
  ];
}

async function happens(event: Promise<unknown>, isExpected: boolean): Promise<boolean> {
  const timeout = new AbortController();
  try {
    const limit = sleep(isExpected ? PATIENCE_MS : WATCH_MS, false, timeout);
    return await Promise.race([event.then(() => true), limit]);
  } finally {
    timeout.abort();
  }
}

async function waitFor(description: string, event: Promise<unknown>): Promise<void> {
  if (!(await happens(event, true))) throw new Error(`Timed out while waiting until ${description}.`);
}

async function endLease(locks: LockService, key: string, end: LeaseEnd): Promise<void> {
  if (end === 'none') return;

  const findHolder = async () => (await locks.inspect(key)).holders[0];
  const holder = await findHolder();
  if (end === 'revoke')
    expect((await locks.revoke(key, { id: holder!.id, reason: 'It hangs' })).outcome).toBe('revoked');
  if (holder) await pollUntil('the key is released', async () => (await findHolder())?.id !== holder.id);
}

function waitForDoneRun(locks: LockService): Promise<void> {
  return pollUntil('a run is done', async () => (await locks.jobStatus(KEY)).lastRun?.outcome === 'done');
}

async function observe({ callback, end, expected }: (typeof CASES)[number], index: number): Promise<Outcome> {
  const [first, second] = [new Gate(), new Gate()];
  second.open();
  let calls = 0;
  const work = () => (calls++ === 0 ? first : second).pass();
  const { provider, start, stop, call } = callback.create({
    options: end === 'maxHold' ? { maxHold: MAX_HOLD_MS } : {},
    work,
  });

  const namespace = `case-${index}`;
  const backend = memory({ singleProcess: true });
  if (callback.hasMissedTick)
    await backend.marks!.replace(`${namespace}:${KEY}`, undefined, '{"settled":"2020-01-01"}');
  const dataSource = await openDatabase(callback.database);
  const providers = [...(provider ? [provider] : []), ...(dataSource ? provideDataSource(dataSource) : [])];
  const options = {
    backend,
    namespace,
    lease: LEASE_MS,
    wait: '1m',
    strict: true,
    shutdown: { drain: '200ms' },
  } as const;
  const app = await boot({ imports: [ScheduleModule.forRoot()], providers }, options);
  const locks = app.get(LockService);
  await start?.(locks);

  // The calls that hang or wait fail in the end, with a lost lease or the shutdown.
  const pending = [call?.(app, locks).catch(() => undefined)];
  let closing: Promise<void> | undefined;
  try {
    await waitFor('the callback starts', first.entered);
    await endLease(locks, callback.key ?? KEY, end);

    const laterCall = call?.(app, locks);
    pending.push(laterCall?.catch(() => undefined));
    const hasProceeded = await happens(second.entered, expected.later === 'proceed');
    if (hasProceeded) await waitFor('the later call has succeeded', laterCall ?? waitForDoneRun(locks));

    stop?.();
    closing = app.close();
    const hasClosed = await happens(closing, expected.shutdown === 'ends');
    return { later: hasProceeded ? 'proceed' : 'wait', shutdown: hasClosed ? 'ends' : 'hangs' };
  } finally {
    first.open();
    await waitFor('the calls have ended', Promise.all([...pending, closing ?? app.close()]));
  }
}

beforeAll(async () => {
  // Each case logs its lost lease, and the scheduler logs the error of a revoked run.
  jest.spyOn(Logger.prototype, 'warn').mockReturnValue();
  jest.spyOn(Logger.prototype, 'error').mockReturnValue();
  postgres = await FencingFixture.start('postgres');
  fixtures.push(postgres);
  results = await Promise.allSettled(CASES.map(observe));
}, 180_000);

afterAll(async () => {
  for (const fixture of fixtures) await fixture.stop();
  jest.restoreAllMocks();
});

it.each(CASES.map(({ callback, end, expected }, index) => [callback.name, end, expected, index] as const))(
  'if %s hangs, and the end of its lease is %s: %j',
  (_name, _end, expected, index) => {
    expect(results[index]).toEqual({ status: 'fulfilled', value: expected });
  },
);
