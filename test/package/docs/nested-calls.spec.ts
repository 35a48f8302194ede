// Runs the examples of "Nested calls and events" as they are written, and with the mistakes that the page describes.
import { once } from 'node:events';
import { jest } from '@jest/globals';
import type { INestApplicationContext, Type } from '@nestjs/common';
import { EventEmitterModule } from '@nestjs/event-emitter';
import { currentLease, type LockModuleOptions, LockService, memory } from 'nestjs-locked';
import request from 'supertest';
import { allowWarnings } from '../../support/allow-warnings.js';
import { Gate } from '../../support/gate.js';
import { readCodeBlocks } from '../../support/manual.js';
import { boot, getResultOrCode, serve, until } from '../../support/nest/application.js';
import { importCode, replacePassage } from './import-example.js';

const PAGE = 'docs/reference/nested-calls.md';
const KEY = 'account:7';
const REENTRANT = ', { reentrant: true })';

/** What the examples use without an import. The spec imitates the application's code. */
const IMPORTS = `
import { jest } from '@jest/globals';
import { Controller, Injectable, Post, Req } from '@nestjs/common';
import { detached, formatKey, Locked, LockLostError, UseLock } from 'nestjs-locked';
export const balances = { read: jest.fn(), write: jest.fn() };
export const sendLetter = jest.fn();
`;

type Service = Record<
  | 'chargeFee'
  | 'closeYear'
  | 'deposit'
  | 'depositAll'
  | 'depositWithRetry'
  | 'open'
  | 'reopen'
  | 'signUp'
  | 'store'
  | 'withdraw',
  (id: number, value?: number | number[]) => Promise<void>
>;

interface Example extends Record<
  'AccountController' | 'AccountService' | 'FeeService' | 'SignUpService',
  Type<Service>
> {
  readonly balances: {
    readonly read: jest.Mock<() => Promise<number>>;
    readonly write: jest.Mock<(id: number, balance: number) => Promise<unknown>>;
  };
  readonly sendLetter: jest.Mock<() => Promise<void>>;
}

type Options = Pick<LockModuleOptions, 'maxHold' | 'wait'>;

allowWarnings(/the holder does not seem to await it/, /was lost after .* \(reason: maxHold\)/);

let app: INestApplicationContext;
let example: Example;
/** The balances that have been written, each with the token of its lease. */
let writes: { readonly balance: number; readonly token: unknown }[];

const getBalance = (): number => writes.at(-1)?.balance ?? 100;
const listBalances = (): number[] => writes.map(({ balance }) => balance);
const countLeases = (): number => new Set(writes.map(({ token }) => token)).size;
const readExample = async (heading: string): Promise<string> => String((await readCodeBlocks(PAGE, heading))[0]);
const isKeyFree = async (): Promise<boolean> =>
  (await getResultOrCode(() => app.get(LockService).using(KEY, { wait: 0 }, () => true))) === true;

function write(_id: number, balance: number): Promise<unknown> {
  return Promise.resolve(writes.push({ balance, token: currentLease().token }));
}

async function load(code: string): Promise<void> {
  example = await importCode<Example>(IMPORTS + code);
  writes = [];
  example.balances.read.mockImplementation(() => Promise.resolve(getBalance()));
  example.balances.write.mockImplementation(write);
}

async function start(provider: Type<Service>, options: Options = {}): Promise<Service> {
  const metadata = { imports: [EventEmitterModule.forRoot()], providers: [provider] };
  app = await boot(metadata, { backend: memory(), ...options });
  return app.get(provider);
}

/** Starts the service of the first example, with the methods of another example added. */
async function startAccounts(code = '', options?: Options): Promise<Service> {
  const [imports = ''] = /^(?:import .*\n)*/.exec(code) ?? [];
  const service = await readExample('Nested calls and events');
  await load(imports + service.slice(0, service.lastIndexOf('}')) + code.slice(imports.length) + '}');
  return await start(example.AccountService, options);
}

/** Makes the next write wait until the returned gate opens. */
function delayWrite(): Gate {
  const gate = new Gate();
  example.balances.write.mockImplementationOnce(async (id, balance) => {
    await gate.pass();
    await write(id, balance);
  });
  return gate;
}

/** Makes the next read return the current balance, but only when the returned gate opens. */
function delayRead(): Gate {
  const gate = new Gate();
  example.balances.read.mockImplementationOnce(async () => {
    const balance = getBalance();
    await gate.pass();
    return balance;
  });
  return gate;
}

afterEach(() => app.close());

describe('a call that the holder awaits', () => {
  it('joins the lease, and parallel deposits are all stored', async () => {
    const accounts = await startAccounts();
    await Promise.all([accounts.deposit(7, 1), accounts.deposit(7, 2)]);
    expect(listBalances()).toEqual([101, 103]);
  });

  it('takes turns with the other calls of a Promise.all()', async () => {
    const accounts = await startAccounts();
    await app.get(LockService).using(KEY, () => Promise.all([accounts.deposit(7, 1), accounts.deposit(7, 2)]));
    expect(listBalances()).toEqual([101, 103]);
    expect(countLeases()).toBe(1);
  });

  it('continues after it has lost a Promise.race(), and keeps the key', async () => {
    const accounts = await startAccounts();
    const gate = delayWrite();
    await app.get(LockService).using(KEY, () => Promise.race([accounts.deposit(7, 5), gate.entered]));

    expect(await isKeyFree()).toBe(false);
    gate.open();
    await until(isKeyFree);
    expect(listBalances()).toEqual([105]);
  });
});

describe('a call that the holder does not wait for', () => {
  const HEADING = 'Calls that the holder does not wait for';

  it('runs after the release, under a new lease', async () => {
    const accounts = await startAccounts(await readExample(HEADING));
    await accounts.open(7);
    await until(() => writes.length === 2);
    expect(listBalances()).toEqual([0, 5]);
    expect(countLeases()).toBe(2);
  });

  it('joins if the holder awaits it later', async () => {
    const code = replacePassage(
      await readExample(HEADING),
      /(this\.deposit\(id, 5\)).*\n(.*\n)/,
      'const depositing = $1;\n$2await depositing;\n',
    );
    await (await startAccounts(code)).open(7);
    expect(listBalances()).toEqual([0, 5]);
    expect(countLeases()).toBe(1);
  });
});

describe('a hidden await', () => {
  const HEADING = 'A hidden `await`';

  it('works with `reentrant: true`', async () => {
    const accounts = await startAccounts(await readExample(HEADING));
    await accounts.depositAll(7, [1, 2]);
    expect(listBalances()).toEqual([101, 103]);
    expect(countLeases()).toBe(1);
  });

  it.each([')', ", { onBusy: 'skip' })"])(
    'throws when the wait ends, if the decorator ends with %s',
    async (ending) => {
      const code = replacePassage(await readExample(HEADING), REENTRANT, ending);
      const accounts = await startAccounts(code, { wait: '100ms' });
      await expect(accounts.depositAll(7, [1, 2])).rejects.toMatchObject({ code: 'LOCK_USAGE' });
      expect(writes).toEqual([]);
    },
  );
});

describe('a holder that throws', () => {
  const HEADING = 'A holder that throws';

  /** Returns the outcome of `store()`, after `withdraw()` has timed out. */
  async function withdrawWithoutOption(code: string): Promise<unknown> {
    const accounts = await startAccounts(replacePassage(code, REENTRANT, ')'));
    const store = jest.spyOn(accounts, 'store');
    await expect(accounts.withdraw(7, 10)).rejects.toMatchObject({ name: 'TimeoutError' });
    return await getResultOrCode(() => store.mock.results[0]?.value);
  }

  it('stores the withdrawal', async () => {
    await (await startAccounts(await readExample(HEADING))).withdraw(7, 10);
    expect(listBalances()).toEqual([90]);
  });

  it('keeps the key after the timeout, until the joined call ends', async () => {
    const accounts = await startAccounts(replacePassage(await readExample(HEADING), '2_000', '10'));
    const gate = delayWrite();
    await expect(accounts.withdraw(7, 10)).rejects.toMatchObject({ name: 'TimeoutError' });

    expect(await isKeyFree()).toBe(false);
    gate.open();
    await until(isKeyFree);
    expect(listBalances()).toEqual([90]);
  });

  it('refuses the nested call without the option', async () => {
    expect(await withdrawWithoutOption(await readExample(HEADING))).toBe('LOCK_USAGE');
    expect(writes).toEqual([]);
  });

  it('still runs the nested call if the holder catches the timeout', async () => {
    const code = replacePassage(await readExample(HEADING), '2_000)))', '1_000))).catch(() => undefined)');
    const accounts = await startAccounts(replacePassage(code, REENTRANT, ')'));
    await accounts.withdraw(7, 10);
    await until(() => writes.length === 1);
    expect(listBalances()).toEqual([90]);
  });

  it('still runs the nested call after a short timeout', async () => {
    expect(await withdrawWithoutOption(replacePassage(await readExample(HEADING), '2_000', '1'))).toBeUndefined();
    expect(listBalances()).toEqual([90]);
  });
});

describe('parallel branches, of which one fails while the other reads', () => {
  async function closeYear(code: string) {
    const accounts = await startAccounts(code);
    example.sendLetter.mockRejectedValue(new Error('No address'));
    const gate = delayRead();
    const closing = getResultOrCode(() => accounts.closeYear(7));
    await gate.entered;
    return { accounts, gate, closing };
  }

  it('keep a concurrent deposit', async () => {
    const { accounts, gate, closing } = await closeYear(await readExample('Parallel branches'));
    const depositing = accounts.deposit(7, 50);
    expect(await isKeyFree()).toBe(false);
    gate.open();
    expect(await closing).toEqual(new Error('No address'));
    await depositing;
    expect(listBalances()).toEqual([102, 152]);
  });

  it('lose that deposit with Promise.all()', async () => {
    const code = replacePassage(await readExample('Parallel branches'), 'allSettled', 'all');
    const { accounts, gate, closing } = await closeYear(code);
    expect(await closing).toEqual(new Error('No address'));
    await accounts.deposit(7, 50);
    gate.open();
    await until(() => writes.length === 2);
    expect(listBalances()).toEqual([150, 102]);
  });
});

describe('detached()', () => {
  it('runs after the release, even if the holder throws', async () => {
    const accounts = await startAccounts(await readExample('detached()'));
    example.balances.write.mockRejectedValueOnce(new Error('The database is down'));
    await expect(accounts.reopen(7)).rejects.toThrow('The database is down');
    await until(() => writes.length === 1);
    expect(listBalances()).toEqual([105]);
  });

  it('times out if the holder awaits it', async () => {
    const code = replacePassage(await readExample('detached()'), /(detached\(.*\))\.catch.*/, 'await $1;');
    const accounts = await startAccounts(code, { wait: '100ms' });
    await expect(accounts.reopen(7)).rejects.toMatchObject({ code: 'LOCK_TIMEOUT' });
  });
});

describe('a call under @UseLock', () => {
  async function serveController(code: string) {
    await load((await readExample('Nested calls and events')) + code);
    const server = await serve(
      { controllers: [example.AccountController], providers: [example.AccountService] },
      (starting) =>
        starting.use((incoming: object, _response: object, next: () => void) => {
          Object.assign(incoming, { user: { id: 7 } });
          next();
        }),
    );
    app = server;
    return () => request(server.getHttpServer()).post('/account/bonus').expect(201);
  }

  it('joins the lease', async () => {
    const addBonus = await serveController(await readExample('Calls that need no proof'));
    await addBonus();
    expect(listBalances()).toEqual([105, 106]);
    expect(countLeases()).toBe(1);
  });

  it('overlaps a handler that does not await it', async () => {
    const code = replacePassage(await readExample('Calls that need no proof'), 'await this.', 'void this.');
    const addBonus = await serveController(code);
    // The handler reads first, and gets its result only when the deposit has been stored.
    const gate = delayRead();
    const responding = addBonus().then();
    await until(() => writes.length === 1);
    gate.open();
    await responding;
    expect(listBalances()).toEqual([105, 101]);
  });
});

describe('after a lost lease', () => {
  const startWithRetry = async () => await startAccounts(await readExample('After a lost lease'), { maxHold: '1s' });

  it('the retry reads again, and keeps the deposit of another caller', async () => {
    const accounts = await startWithRetry();
    const gate = delayRead();
    const retrying = accounts.depositWithRetry(7, 5);
    await gate.entered;
    await accounts.deposit(7, 50);
    gate.open();
    await retrying;
    expect(listBalances()).toEqual([150, 155]);
  });

  it('a deposit that has been written is not repeated', async () => {
    const accounts = await startWithRetry();
    example.balances.write.mockImplementationOnce(async (id, balance) => {
      await write(id, balance);
      await once(currentLease().signal, 'abort');
    });
    await expect(accounts.depositWithRetry(7, 5)).rejects.toMatchObject({ code: 'LOCK_LOST', completed: true });
    expect(listBalances()).toEqual([105]);
  });
});

describe('a listener', () => {
  it('runs after the release under emit()', async () => {
    await load(await readExample('Event handlers'));
    await (await start(example.SignUpService)).signUp(7);
    await until(() => writes.length === 2);
    expect(listBalances()).toEqual([0, 5]);
    expect(countLeases()).toBe(2);
  });

  it('joins the lease under an awaited emitAsync()', async () => {
    await load(
      replacePassage(await readExample('Event handlers'), 'this.events.emit(', 'await this.events.emitAsync('),
    );
    await (await start(example.SignUpService)).signUp(7);
    expect(listBalances()).toEqual([0, 5]);
    expect(countLeases()).toBe(1);
  });

  it('with `reentrant: true` replies to a publisher that holds its key', async () => {
    await load(await readExample('A publisher that waits for a reply'));
    await (await start(example.FeeService)).chargeFee(7);
    expect(listBalances()).toEqual([99]);
  });
});
