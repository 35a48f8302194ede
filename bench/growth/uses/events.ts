import { Injectable } from '@nestjs/common';
import { CqrsModule, EventBus, EventsHandler } from '@nestjs/cqrs';
import { EventEmitter2, EventEmitterModule, OnEvent } from '@nestjs/event-emitter';
import { Locked, type LockedOptions } from 'nestjs-locked';
import { briefWork, createBarrier } from '../tools.js';
import { use, type Use, type Uses } from '../trial.js';

class Placed {
  constructor(
    readonly id: number,
    readonly onHandled: () => unknown,
  ) {}
}

async function handle(event: Placed): Promise<void> {
  await briefWork();
  event.onHandled();
}

/** Returns a function that publishes an event, and resolves when all `count` events have been handled. */
function createPublisher(count: number, publish: (event: Placed) => unknown) {
  const barrier = createBarrier(count);
  return (_: string, id: number) => new Promise((resolve) => publish(new Placed(id, () => barrier().then(resolve))));
}

function burst(
  getKeys: (event: Placed) => string | string[],
  options: Pick<LockedOptions, 'permits' | 'mode'> = {},
): Use {
  return use(200, async (t) => {
    @Injectable()
    class Listener {
      @OnEvent('placed')
      @Locked(getKeys, options)
      async onPlaced(event: Placed): Promise<void> {
        await handle(event);
      }
    }

    const app = await t.startApplication({ imports: [EventEmitterModule.forRoot()], providers: [Listener] });
    const emitter = app.get(EventEmitter2);
    await t.atOnce(createPublisher(t.n, (event) => emitter.emit('placed', event)));
  });
}

@EventsHandler(Placed)
class PlacedHandler {
  @Locked('stock')
  async handle(event: Placed): Promise<void> {
    await handle(event);
  }
}

export const EVENT_USES: Uses = {
  'n for one key': burst(() => 'stock'),
  'n for different keys': burst(({ id }) => `order:${String(id)}`),
  'n for 5 permits': burst(() => 'stock', { permits: 5 }),
  'n for a read lock': burst(() => 'stock', { mode: 'shared' }),
  'n for one key list': burst(() => ['stock', 'ledger']),
  'n for key lists with a common key': burst(({ id }) => [`order:${String(id)}`, 'stock']),
  'n for a CQRS handler': use(200, async (t) => {
    const app = await t.startApplication({ imports: [CqrsModule.forRoot()], providers: [PlacedHandler] });
    const bus = app.get(EventBus);
    await t.atOnce(createPublisher(t.n, (event) => bus.publish(event)));
  }),
};
