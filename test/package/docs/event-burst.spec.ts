// Runs the warning of "Lock a method" about a burst of events on one key.
import { jest } from '@jest/globals';
import { Injectable, type INestApplicationContext, Logger } from '@nestjs/common';
import { CqrsModule, EventBus, EventsHandler } from '@nestjs/cqrs';
import { EventEmitter2, EventEmitterModule, OnEvent } from '@nestjs/event-emitter';
import { Locked, type LockModuleOptions, LockService, memory } from 'nestjs-locked';
import { boot, until } from '../../support/nest/application.js';

class Sold {
  readonly item = 1;
}

let handled: number;
let app: INestApplicationContext;

@Injectable()
class Listener {
  @OnEvent('sold')
  @Locked('stock')
  async onSold(): Promise<void> {
    handled += await Promise.resolve(1);
  }
}

@EventsHandler(Sold)
class Handler {
  @Locked('stock')
  async handle(): Promise<void> {
    handled += await Promise.resolve(1);
  }
}

afterEach(async () => {
  await app.close();
  jest.restoreAllMocks();
});

describe.each([
  ['an @OnEvent listener', () => app.get(EventEmitter2).emit('sold')],
  ['a CQRS event handler', () => app.get(EventBus).publish(new Sold()) as unknown],
])('a burst for %s', (_, publish) => {
  /** Publishes while another caller holds the key for `holdMs`, and counts what becomes of the events. */
  async function burst(events: number, options: Partial<LockModuleOptions>, holdMs = 0) {
    handled = 0;
    const errors = jest.spyOn(Logger.prototype, 'error').mockReturnValue(undefined);
    const imports = [EventEmitterModule.forRoot(), CqrsModule.forRoot()];
    app = await boot({ imports, providers: [Listener, Handler] }, { backend: memory(), ...options });

    const lease = await app.get(LockService).acquire('stock', { minHold: holdMs });
    for (let i = 0; i < events; i++) publish();
    await lease.release();

    await until(() => handled + errors.mock.calls.length === events);
    return { handled, logged: errors.mock.calls.length };
  }

  it('loses the events beyond the default quota', async () => {
    expect(await burst(1_010, {})).toEqual({ handled: 1_000, logged: 10 });
  });

  it('loses the events whose wait ends', async () => {
    expect(await burst(3, { wait: 20 }, 60_000)).toEqual({ handled: 0, logged: 3 });
  });

  it('loses none with a higher wait and higher quotas', async () => {
    const options = { wait: '5m', quota: { waitingPerKey: 20_000, waiting: 20_000 } } as const;
    expect(await burst(1_010, options, 100)).toEqual({ handled: 1_010, logged: 0 });
  });
});
