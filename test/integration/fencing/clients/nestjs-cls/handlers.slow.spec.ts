import { jest } from '@jest/globals';
import { type INestApplicationContext, Injectable, Logger } from '@nestjs/common';
import { EventEmitter2, EventEmitterModule } from '@nestjs/event-emitter';
import { detached, Locked, LockService, memory } from 'nestjs-locked';
import { allowWarnings } from '../../../../support/allow-warnings.js';
import { captureWarnings } from '../../../../support/capture-warnings.js';
import { listClients, useBank } from '../../../../support/fencing/bank.fixture.js';
import { type OpenClient, openClient } from '../../../../support/fencing/open-client.mjs';
import { Gate } from '../../../../support/gate.js';
import { boot } from '../../../../support/nest/application.js';
import { refusalOf } from '../../../../support/refusal-of.js';

// The handler on another key starts while a fenced transaction is open.
allowWarnings(/acquires its lock inside a transaction/);

// With a static import, Jest reports a cycle when nestjs-cls calls `require()` on NestJS.
const { Propagation, Transactional, TransactionHost } = await import('@nestjs-cls/transactional');

type Work = () => Promise<unknown>;

@Injectable()
class Service {
  @Locked('account:1', { transaction: true })
  async fenced(work: Work): Promise<void> {
    await work();
  }

  @Locked('account:<id>')
  @Transactional()
  async unfenced(id: number, work: Work): Promise<number> {
    return await work().then(() => id);
  }

  @Locked('account:1')
  async lockOnly(work: Work): Promise<void> {
    await work();
  }
}

const bank = useBank('postgres');
const warnings = captureWarnings();

describe.each(listClients('postgres').filter((name) => name.includes('cls')))('an event handler with %s', (name) => {
  let client: OpenClient;
  let app: INestApplicationContext;
  let service: Service;
  const nest = (propagation: `${(typeof Propagation)[keyof typeof Propagation]}`, work: () => unknown) =>
    TransactionHost.getInstance().withTransaction(propagation as never, async () => await work());
  const debitAndThrow = () => client.write(2, 0).then(() => Promise.reject(new Error('declined')));

  function emit(handler: Work): Promise<unknown> {
    const events = app.get(EventEmitter2);
    return new Promise((resolve) => {
      events.once('event', () => resolve(handler().catch(String)));
      events.emit('event');
    });
  }

  async function start(allow: string[] = []): Promise<void> {
    const options = { backend: memory(), transactions: client.transactions, strict: { allow } };
    app = await boot({ imports: [EventEmitterModule.forRoot()], providers: [Service] }, options);
    service = app.get(Service);
  }

  async function allowInnerLocks(): Promise<void> {
    await app.close();
    await start(['module-lock-in-transaction']);
  }

  beforeEach(async () => {
    client = await openClient(name, bank.url, 3);
    await start();
  });
  afterEach(async () => {
    await app.close();
    await client.close();
  });

  describe.each([
    ['transaction: true', (work: Work) => service.fenced(work)],
    ['@Transactional()', (work: Work) => service.unfenced(1, work)],
  ])('of a publisher with %s', (_, publish) => {
    it.each([Propagation.Required, Propagation.Nested])(
      'rolls back on its own, if a nested method with the propagation %s emitted the event',
      async (propagation) => {
        let handling: Promise<unknown> | undefined;
        await publish(async () => {
          await client.write(1, 70);
          await nest(propagation, () => void (handling = emit(() => service.unfenced(1, debitAndThrow))));
        });
        expect(await handling).toBe('Error: declined');
        expect(await bank.balances()).toEqual([70, 100, 100]);
      },
    );

    it("rolls back on its own on another key, while the publisher's transaction is open", async () => {
      await publish(async () => {
        await client.write(1, 70);
        expect(await emit(() => service.unfenced(2, debitAndThrow))).toBe('Error: declined');
      });
      expect(await bank.balances()).toEqual([70, 100, 100]);
    });

    it("uses the application's client without @Transactional(), after the publisher has rolled back", async () => {
      let handling: Promise<unknown> | undefined;
      const publishing = publish(async () => {
        await nest(
          Propagation.Required,
          () => void (handling = emit(() => service.lockOnly(() => client.write(2, 70)))),
        );
        throw new Error('declined');
      });
      await expect(publishing).rejects.toThrow('declined');
      expect([await handling, await bank.balances()]).toEqual([undefined, [100, 70, 100]]);
    });
  });

  it('joins the transaction of a publisher that holds no lock, with a warning', async () => {
    const warn = jest.spyOn(Logger.prototype, 'warn').mockImplementation(() => undefined);
    await nest(Propagation.Required, () => emit(() => service.unfenced(2, debitAndThrow)));
    const logged = warn.mock.calls.flat();
    warn.mockRestore();
    expect([await bank.balances(), logged]).toEqual([[100, 0, 100], [expect.stringContaining('inside a transaction')]]);
  });

  it("keeps the publisher's ended transaction from its late task, also after another locked call", async () => {
    const gate = new Gate();
    let handling: Promise<unknown> | undefined;
    let task: Promise<boolean> | undefined;
    const startTask = (): Promise<void> => {
      task = gate.pass().then(async () => {
        await service.lockOnly(() => Promise.resolve());
        return TransactionHost.getInstance().isTransactionActive();
      });
      return Promise.resolve();
    };
    await service.fenced(() =>
      nest(Propagation.Required, () => void (handling = emit(() => service.lockOnly(startTask)))),
    );
    await handling;
    gate.open();
    expect(await task).toBe(false);
  });

  it('differs from an awaited call on another key, which joins the transaction', async () => {
    await allowInnerLocks();
    const publishing = service.fenced(async () => {
      await service.unfenced(2, () => client.write(2, 0));
      throw new Error('declined');
    });
    await expect(publishing).rejects.toThrow('declined');
    expect(await bank.balances()).toEqual([100, 100, 100]);
  });

  it('differs from the slower branch of a method that has failed, whose write is refused', async () => {
    await allowInnerLocks();
    const gate = new Gate();
    let slower: Promise<unknown> | undefined;
    const publishing = service.fenced(async () => {
      slower = service.unfenced(2, () => gate.pass().then(() => client.write(2, 0)));
      await Promise.all([slower, gate.entered.then(() => Promise.reject(new Error('declined')))]);
    });
    await expect(publishing).rejects.toThrow('declined');
    gate.open();
    await expect(slower).rejects.toThrow();
    expect(await bank.balances()).toEqual([100, 100, 100]);
  });

  it('differs from a detached call without @Transactional(), which still uses the open transaction', async () => {
    const publishing = service.fenced(async () => {
      await detached(() => app.get(LockService).using('other', () => client.write(2, 0)));
      throw new Error('declined');
    });
    await expect(publishing).rejects.toThrow('declined');
    expect(await bank.balances()).toEqual([100, 100, 100]);
  });

  if (name.includes('Drizzle')) {
    it('refuses a write of a failed method through txHost.tx, but neither a read nor a write in detached()', async () => {
      const gate = new Gate();
      const tasks: Promise<unknown>[] = [];
      const publishing = service.fenced(() => {
        tasks.push(gate.pass().then(() => client.write(1, 0)));
        tasks.push(gate.pass().then(() => client.read(1)));
        tasks.push(detached(() => gate.pass().then(() => client.write(2, 0))));
        return Promise.reject(new Error('declined'));
      });
      await expect(publishing).rejects.toThrow('declined');

      gate.open();
      expect(await Promise.allSettled(tasks)).toMatchObject([
        { reason: { cause: refusalOf('fencing-write-after-rollback') } },
        { value: 100 },
        { status: 'fulfilled' },
      ]);
      expect([await bank.balances(), warnings]).toEqual([[100, 0, 100], []]);
    });
  }
});
