// The check of the lock order is on outside production, and must not lose an event there.
import { Controller, type INestApplicationContext, Injectable } from '@nestjs/common';
import { CqrsModule, EventBus, EventsHandler } from '@nestjs/cqrs';
import { EventEmitter2, EventEmitterModule, OnEvent } from '@nestjs/event-emitter';
import { ClientProxyFactory, EventPattern, Transport } from '@nestjs/microservices';
import { Locked, LockService } from 'nestjs-locked';
import { lastValueFrom } from 'rxjs';
import { captureWarnings } from '../../support/capture-warnings.js';
import { freePorts } from '../../support/free-ports.js';
import { boot, getResultOrCode, serve, until } from '../../support/nest/application.js';

/** A warning is given once, so each test has its own keys and label. */
class Moved {
  constructor(readonly id: string) {}
}

const warnings = captureWarnings();
let app: INestApplicationContext;
let handled: string[];

const nest = (outer: string, inner: string, work: () => unknown = () => 'ran') =>
  app.get(LockService).using(outer, () => app.get(LockService).using(inner, { label: inner }, work));
const reverse = ({ id }: Moved) => nest(`b:${id}`, `a:${id}`, () => handled.push(id));

@Injectable()
class Listener {
  @OnEvent('locked')
  @Locked('a:<event.id>')
  async onLocked(event: Moved): Promise<void> {
    handled.push(await Promise.resolve(event.id));
  }

  @OnEvent('unlocked')
  async onUnlocked(event: Moved): Promise<void> {
    await reverse(event);
  }
}

@EventsHandler(Moved)
class Handler {
  async handle(event: Moved): Promise<void> {
    await reverse(event);
  }
}

@Controller()
class Consumer {
  @EventPattern('moved')
  async onMoved(event: Moved): Promise<void> {
    await reverse(event);
  }
}

async function expectHandled(id: string, publish: (event: Moved) => unknown): Promise<void> {
  handled = [];
  await nest(`a:${id}`, `b:${id}`);

  await publish(new Moved(id));
  await until(() => handled.length > 0);

  expect([handled, warnings]).toEqual([[id], [expect.stringContaining('opposite orders')]]);
  // The first order is still accepted, and an ordinary call with the other one is still refused.
  expect(await nest(`a:${id}`, `b:${id}`)).toBe('ran');
  expect(await getResultOrCode(() => nest(`b:${id}`, `a:${id}`))).toBe('LOCK_USAGE');
}

afterEach(() => app.close());

it.each<[string, (event: Moved) => unknown]>([
  [
    'a-locked-listener',
    (event) => app.get(LockService).using(`b:${event.id}`, () => app.get(EventEmitter2).emitAsync('locked', event)),
  ],
  ['a-call-in-a-listener', (event) => app.get(EventEmitter2).emit('unlocked', event)],
  ['a-call-in-a-cqrs-handler', (event) => app.get(EventBus).publish(event) as unknown],
])('only warns about the order of %s', async (id, publish) => {
  app = await boot({ imports: [EventEmitterModule.forRoot(), CqrsModule.forRoot()], providers: [Listener, Handler] });
  await expectHandled(id, publish);
});

it('only warns about the order in the handler of a TCP event', async () => {
  const [port = 0] = await freePorts(1);
  const transport = { transport: Transport.TCP, options: { host: '127.0.0.1', port } } as const;
  app = await serve({ controllers: [Consumer] }, async (hybrid) => {
    hybrid.connectMicroservice(transport, { inheritAppConfig: true });
    await hybrid.startAllMicroservices();
  });
  const client = ClientProxyFactory.create(transport);

  try {
    await expectHandled('tcp', (event) => lastValueFrom(client.emit('moved', event)));
  } finally {
    await client.close();
  }
});
