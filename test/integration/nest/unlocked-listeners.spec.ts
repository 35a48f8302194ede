// The row of "Known limits" about a listener that only calls a locked service, and its cure.
import { jest } from '@jest/globals';
import { type INestApplicationContext, Injectable, Logger } from '@nestjs/common';
import { EventEmitter2, EventEmitterModule, OnEvent } from '@nestjs/event-emitter';
import { Locked, LockService } from 'nestjs-locked';
import { boot } from '../../support/nest/application.js';

/** More than the 1,000 calls that can wait for one key. */
const BURST = 1_100;

@Injectable()
class Stock {
  sold = 0;

  @Locked('stock:<sku>')
  async sell(sku: string): Promise<string> {
    this.sold = (await Promise.resolve(this.sold)) + 1;
    return sku;
  }
}

@Injectable()
class Listener {
  constructor(private readonly stock: Stock) {}

  @OnEvent('unlocked')
  async onUnlocked(sku: string): Promise<void> {
    await this.stock.sell(sku);
  }

  @OnEvent('locked')
  @Locked('stock:<sku>')
  async onLocked(sku: string): Promise<void> {
    await this.stock.sell(sku);
  }
}

let app: INestApplicationContext;
/** The stack trace of each logged error. */
let errors: string[];

beforeEach(async () => {
  errors = [];
  jest.useFakeTimers();
  jest.spyOn(Logger.prototype, 'warn').mockReturnValue(undefined);
  jest.spyOn(Logger.prototype, 'error').mockImplementation((_message, stack) => void errors.push(String(stack)));
  app = await boot({ imports: [EventEmitterModule.forRoot()], providers: [Stock, Listener] });
});

afterEach(async () => {
  await Promise.all([app.close(), jest.advanceTimersByTimeAsync(100)]);
  jest.useRealTimers().restoreAllMocks();
});

/** Publishes a burst while the key is held for 18 s. */
async function publishBehindHolder(name: string): Promise<void> {
  const lease = await app.get(LockService).acquire('stock:a');
  for (let count = 0; count < BURST; count++) app.get(EventEmitter2).emit(name, 'a');
  await jest.advanceTimersByTimeAsync(18_000);
  await Promise.all([lease.release(), jest.advanceTimersByTimeAsync(5_000)]);
}

it('loses the events of an unlocked listener to the quota and the timeout, which NestJS only logs', async () => {
  await publishBehindHolder('unlocked');

  const timeouts = errors.filter((stack) => stack.startsWith('LockTimeoutError'));
  const refusals = errors.filter((stack) => stack.startsWith('LockQuotaError'));
  expect([app.get(Stock).sold, timeouts.length, refusals.length]).toEqual([0, 1_000, 100]);
});

it("handles every event if the listener has `@Locked` with the service's key", async () => {
  await publishBehindHolder('locked');

  expect([app.get(Stock).sold, errors]).toEqual([BURST, []]);
});
