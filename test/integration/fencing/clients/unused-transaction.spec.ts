import { AsyncLocalStorage } from 'node:async_hooks';
import { type INestApplicationContext, Injectable } from '@nestjs/common';
import { Locked, memory } from 'nestjs-locked';
import { captureWarnings } from '../../../support/capture-warnings.js';
import { boot } from '../../nest/support.js';
import { listClients, useBank } from './bank.fixture.js';
import { type OpenClient, openClient } from './open-client.mjs';

type Work = () => unknown;

@Injectable()
class Bank {
  @Locked('account:1', { transaction: true })
  async withdraw(work: Work): Promise<void> {
    await work();
  }

  @Locked('account:1', { transaction: true })
  async deposit(work: Work): Promise<void> {
    await work();
  }
}

const UNUSED = expect.stringMatching(
  /^NESTJS_LOCKED_FENCING Bank\.withdraw.* without using.*unsafe.*currentTransaction/,
);

const warnings = captureWarnings();
const database = useBank('postgres');
let client: OpenClient;
let app: INestApplicationContext;

async function start(name: string, change = (own: OpenClient['transactions']) => own): Promise<void> {
  client = await openClient(name, database.url, 2);
  app = await boot({ providers: [Bank] }, { backend: memory(), transactions: change(client.transactions) });
}

async function withdraw(times: number, work: Work = () => undefined): Promise<void> {
  for (let i = 0; i < times; i++) await app.get(Bank).withdraw(work);
}

afterEach(async () => {
  await app.close();
  await client.close();
});

describe.each(listClients('postgres'))('with %s, a method', (name) => {
  const expected = /MikroORM|cls/.test(name) ? [] : [UNUSED];

  it(`that never uses its transaction causes ${expected.length} warnings, at the tenth call`, async () => {
    await start(name);
    await app.get(Bank).deposit(() => client.write(1, 0));
    await withdraw(9);
    expect(warnings).toEqual([]);
    await withdraw(1);
    expect(warnings).toEqual(expected);
    await withdraw(11);
    expect(warnings).toEqual(expected);
  });

  it('that usually returns early causes no warning', async () => {
    await start(name);
    await withdraw(9);
    await withdraw(1, () => client.read(1));
    await withdraw(11);
    expect(warnings).toEqual([]);
  });
});

it('a call that fails does not count, unless it has used the transaction', async () => {
  await start('Knex');
  const decline = () => Promise.reject(new Error('declined'));
  for (let i = 0; i < 10; i++) await expect(withdraw(1, decline)).rejects.toThrow('declined');
  await expect(withdraw(1, () => client.read(1).then(decline))).rejects.toThrow('declined');
  await withdraw(10);
  expect(warnings).toEqual([]);
});

it.each(['built-in', 'custom'])(
  "a %s client that shares `tx` through the application's own context causes no warning",
  async (kind) => {
    const context = new AsyncLocalStorage<object>();
    await start('Knex', (own) => ({
      ...(kind === 'custom' ? { client: own.client, query: own.query } : own),
      transaction: (work) => own.transaction((tx) => context.run(tx, work, tx)),
    }));
    await withdraw(10, () => client.transactions.query(context.getStore()!, 'SELECT 1'));
    expect(warnings).toEqual([]);
  },
);
