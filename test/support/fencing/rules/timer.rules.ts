// A timer that a failed method has started is new work, unlike a branch that the method has left running.
import { setTimeout as sleep } from 'node:timers/promises';
import { defer, lastValueFrom, retry } from 'rxjs';
import { Gate } from '../../gate.js';
import { startTeller } from './batch.fixture.js';
import { defineService } from './method.rules.js';
import { type Context, decline, DECLINED, type Rules, type TestClient, UNCHANGED } from './rule.js';

type Service = InstanceType<ReturnType<typeof defineService>>;

/** Writes as a service that knows nothing of the fenced transaction. */
async function writeAsService(client: TestClient, id: number): Promise<void> {
  await (client.hasHost ? client.write : (client.writeInjected ?? client.write))(id, 0);
}

/** Collects the accounts to empty. The first one starts the timer that empties them all. */
class WriteBuffer {
  readonly #ids: number[] = [];
  readonly #due = new Gate();
  #isDue = false;
  #flushed: Promise<void> | undefined;

  constructor(private readonly client: TestClient) {}

  add(id: number): void {
    if (this.#ids.push(id) > 1) return;
    const timer = setInterval(() => {
      if (!this.#isDue) return;
      clearInterval(timer);
      this.#flushed = this.#writeAll();
      this.#due.open();
    }, 1);
  }

  async waitForFlush(): Promise<void> {
    this.#isDue = true;
    await this.#due.opened.then(() => this.#flushed);
  }

  async #writeAll(): Promise<void> {
    for (const id of this.#ids) await writeAsService(this.client, id);
  }
}

/** Runs `work` in the callback of a timer. */
export function inTimer<T>(work: () => Promise<T>): Promise<T> {
  return new Promise((resolve) => setTimeout(() => resolve(work())));
}

/** Fails a call whose timer runs `work`, once that call has released its lock. */
async function callAfterRollback<T>(service: Service, work: () => Promise<T>): Promise<T> {
  const failed = new Gate();
  let result!: Promise<T>;
  const call = service.outer(() => {
    result = inTimer(() => failed.opened.then(work));
    return decline();
  });
  await expect(call).rejects.toBe(DECLINED);
  failed.open();
  return await result;
}

/** Fails a `Promise.all()` whose other branches sleep and then write. Returns the status of each of them. */
export async function leaveSleepingBranches({ client }: Context, service: Service): Promise<string[]> {
  const failed = new Gate();
  const sleeps = [() => sleep(1), () => new Promise((resolve) => setTimeout(resolve, 1))];
  let branches: Promise<unknown>[] = [];
  const call = service.outer(() => {
    branches = sleeps.map(async (pause) => {
      await failed.opened.then(pause);
      await writeAsService(client, 2);
    });
    return Promise.all([...branches, decline()]);
  });
  await expect(call).rejects.toBe(DECLINED);
  failed.open();
  return (await Promise.allSettled(branches)).map(({ status }) => status);
}

/** Fails a `Promise.all()` whose other branch writes, and repeats a failed write in a timer. Returns the number of attempts. */
async function leaveRetryingBranch({ client }: Context, service: Service): Promise<number> {
  const failed = new Gate();
  let attempts = 0;
  let branch: Promise<unknown> | undefined;
  const call = service.outer(() => {
    const write = defer(() => failed.opened.then(() => (attempts++, writeAsService(client, 2))));
    branch = lastValueFrom(write.pipe(retry({ count: 2, delay: 1 })));
    return Promise.all([branch, decline()]);
  });
  await expect(call).rejects.toBe(DECLINED);
  failed.open();
  await Promise.allSettled([branch]);
  return attempts;
}

export const TIMER_RULES = {
  'stores the rows of a buffer whose timer a failed method has started': async ({ client, database, start }) => {
    const service = await start(defineService());
    const buffer = new WriteBuffer(client);
    const call = service.outer(async () => {
      await client.write(1, 0);
      buffer.add(2);
      await decline();
    });
    await expect(call).rejects.toBe(DECLINED);

    buffer.add(3);
    await buffer.waitForFlush();
    expect(await database.balances()).toEqual([100, 0, 0]);
  },

  'stores the rows of a buffer whose timer a failed run of a batch has started': async (context) => {
    const teller = await startTeller(context);
    const buffer = new WriteBuffer(context.client);
    const step = () => (buffer.add(2), decline());
    await expect(teller.deposit([{ amount: 1, step }])).rejects.toBe(DECLINED);

    buffer.add(3);
    await buffer.waitForFlush();
    expect(await context.database.balances()).toEqual([100, 0, 0]);
  },

  'stores the rows of a buffer whose timer a leftover branch has started': async ({ client, database, start }) => {
    const service = await start(defineService());
    const buffer = new WriteBuffer(client);
    const failed = new Gate();
    let branch: Promise<void> | undefined;
    const call = service.outer(() => {
      branch = failed.opened.then(() => buffer.add(2));
      return Promise.all([branch, decline()]);
    });
    await expect(call).rejects.toBe(DECLINED);
    failed.open();
    await branch;

    buffer.add(3);
    await buffer.waitForFlush();
    expect(await database.balances()).toEqual([100, 0, 0]);
  },

  'stores the write of a timer that fires as soon as the method has failed': async ({ client, database, start }) => {
    const service = await start(defineService());
    let written: Promise<unknown> | undefined;
    const call = service.outer(() =>
      service.inner('a', () => {
        written = inTimer(() => writeAsService(client, 2));
        return decline();
      }),
    );
    await expect(call).rejects.toBe(DECLINED);
    await written;
    expect(await database.balances()).toEqual([100, 0, 100]);
  },

  'gives a method that a timer calls after the rollback its own transaction': async ({ client, database, start }) => {
    const service = await start(defineService());
    const callInner = () => service.inner('a', () => client.write(2, 0));
    await callAfterRollback(service, callInner);
    expect(await database.balances()).toEqual([100, 0, 100]);
  },

  'refuses the write of a leftover branch that sleeps first, also in a method that a timer has called': async (
    context,
  ) => {
    const service = await context.start(defineService());
    const leave = () => leaveSleepingBranches(context, service);
    expect([await leave(), await callAfterRollback(service, leave)].flat()).toEqual(Array(4).fill('rejected'));
    expect(await context.database.balances()).toEqual(UNCHANGED);
  },

  'refuses the write of a leftover branch again when a timer retries it': async (context) => {
    const attempts = await leaveRetryingBranch(context, await context.start(defineService()));
    expect([attempts, await context.database.balances()]).toEqual([3, UNCHANGED]);
  },
} satisfies Rules;
