import { AsyncLocalStorage } from 'node:async_hooks';
import { setImmediate, setTimeout } from 'node:timers/promises';
import { jest } from '@jest/globals';
import type { INestApplicationContext } from '@nestjs/common';
import { afterCommit, LockService, memory } from 'nestjs-locked';
import { DataSource } from 'typeorm';
import { captureWarnings } from '../../../../support/capture-warnings.js';
import { createStock, FencingFixture, readSold, Stock } from '../../../../support/fencing/fencing.fixture.js';
import {
  type Bank,
  caught,
  decline,
  defineBank,
  type Work,
} from '../../../../support/fixtures/unit-of-work.fixture.js';
import { Gate } from '../../../../support/gate.js';
import { boot } from '../../../../support/nest/application.js';
import { refusalOf } from '../../../../support/refusal-of.js';

const warnings = captureWarnings();

let fixture: FencingFixture;
let dataSource: DataSource;
let app: INestApplicationContext;
let bank: Bank;
let id: number;

const sold = () => readSold(dataSource, id);
const sell = () => dataSource.manager.increment(Stock, { id }, 'sold', 1);

beforeAll(async () => {
  fixture = await FencingFixture.start('postgres');
  dataSource = await fixture.open();
}, 120_000);
afterAll(() => fixture.stop());

beforeEach(async () => {
  const Service = defineBank();
  const providers = [Service, { provide: DataSource, useValue: dataSource }];
  app = await boot({ providers }, { backend: memory({ singleProcess: true }) });
  bank = app.get(Service);
  ({ id } = await createStock(dataSource));
});
afterEach(async () => {
  jest.restoreAllMocks();
  dataSource.subscribers.length = 0;
  await app.close();
});

it('keeps two parts apart while their row is locked elsewhere for over half a lease', async () => {
  const raise = async () => {
    const stock = await dataSource.manager.findOneOrFail(Stock, { where: { id }, lock: { mode: 'pessimistic_write' } });
    await dataSource.manager.update(Stock, { id }, { sold: stock.sold + 1 });
  };
  const isLocked = new Gate();
  const rival = dataSource.transaction(async (manager) => {
    await manager.increment(Stock, { id }, 'sold', 1);
    isLocked.open();
    await setTimeout(6_000);
  });
  await isLocked.opened;
  await Promise.all([rival, bank.transfer(() => Promise.all([bank.debit(raise), bank.credit(raise)]))]);
  expect([await sold(), warnings]).toEqual([3, []]);
});

it('commits a call on another key that a method has started together with a save()', async () => {
  const gate = new Gate();
  dataSource.subscribers.push({ afterInsert: () => gate.pass() });
  // The memory backend could otherwise grant the key before the method has returned.
  const rival = await app.get(LockService).acquire('b');
  let call!: Promise<unknown>;
  const outer = bank.debit(() => {
    void dataSource.manager.save(Stock, { id: -id, sold: 0 });
    call = caught(bank.credit(sell));
  });
  await gate.entered;
  await rival.release();
  await setImmediate();
  gate.open();
  await outer;
  expect([await call, await sold()]).toMatchObject([{ affected: 1 }, 1]);
});

it('starts a waiting part although its sibling has failed in a savepoint', async () => {
  const isQueued = new Gate();
  await bank.transfer(async () => {
    const undone = caught(dataSource.transaction(() => bank.withoutWait('a', () => isQueued.pass().then(decline))));
    await isQueued.entered;
    const sibling = bank.credit(() => undone.then(sell));
    await setImmediate();
    isQueued.open();
    await sibling;
  });
  expect([await sold(), warnings]).toEqual([1, []]);
});

describe('a timer that a failed call has started', () => {
  let runTimer: (work: Work) => unknown;
  beforeEach(() => caught(bank.debit(() => ((runTimer = AsyncLocalStorage.snapshot()), decline()))));

  it('is refused for one lease length, and then writes with a warning', async () => {
    await expect(runTimer(sell)).rejects.toMatchObject(refusalOf('fencing-write-after-rollback'));
    const now = performance.now.bind(performance);
    jest.spyOn(performance, 'now').mockImplementation(() => now() + 10_000);
    await runTimer(sell);
    expect([await sold(), warnings]).toEqual([
      1,
      [expect.stringContaining('although the transaction was rolled back')],
    ]);
  });

  it('may write in the callback of its own commit', async () => {
    await runTimer(() => bank.credit(() => afterCommit(sell)));
    expect([await sold(), warnings]).toEqual([1, []]);
  });
});
