import { setTimeout as sleep } from 'node:timers/promises';
import { Injectable, type OnApplicationShutdown } from '@nestjs/common';
import { CommandHandler, CqrsModule, EventBus, EventsHandler, ofType, Saga } from '@nestjs/cqrs';
import { Locked, LockService } from 'nestjs-locked';
import { map, type Observable } from 'rxjs';
import { boot } from '../../support/nest/application.js';

class OrderPaid {
  readonly orderId = 7;
}

class ShipOrder {
  readonly orderId = 7;
}

describe.each([
  ['CqrsModule.forRoot()', () => CqrsModule.forRoot()],
  ['CqrsModule', () => CqrsModule],
])('the events of %s at shutdown', (_name, getModule) => {
  let steps: string[];
  beforeEach(() => {
    steps = [];
  });

  @EventsHandler(OrderPaid)
  class OrderPaidHandler {
    @Locked('order')
    async handle(): Promise<void> {
      await sleep(20);
      steps.push('event handled');
    }
  }

  @CommandHandler(ShipOrder)
  class Shipping {
    @Saga()
    ship = (events: Observable<object>) =>
      events.pipe(
        ofType(OrderPaid),
        map(() => new ShipOrder()),
      );

    @Locked('order')
    async execute(): Promise<void> {
      await sleep(20);
      steps.push('event handled');
    }
  }

  @Injectable()
  class Database implements OnApplicationShutdown {
    onApplicationShutdown(): void {
      steps.push('database closes');
    }
  }

  it.each([
    ['an event handler', OrderPaidHandler],
    ['a saga', Shipping],
  ])('reach %s if a running call publishes them', async (_receiver, receiver) => {
    const app = await boot({ imports: [getModule()], providers: [receiver, Database] });
    const bus = app.get(EventBus);
    const call = app.get(LockService).using('order', async () => {
      await sleep(100);
      bus.publish(new OrderPaid());
    });
    await Promise.all([call, app.close()]);
    expect(steps).toEqual(['event handled', 'database closes']);
    expect(bus.subject$.observed).toBe(false);
  });
});
