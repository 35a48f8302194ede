import { AsyncLocalStorage } from 'node:async_hooks';
import { setTimeout as sleep } from 'node:timers/promises';
import { type INestApplicationContext, Injectable } from '@nestjs/common';
import { Locked, memory } from 'nestjs-locked';
import { captureWarnings } from '../../../support/capture-warnings.js';
import { useBank } from '../../../support/fencing/bank.fixture.js';
import { type OpenClient, openClient } from '../../../support/fencing/open-client.mjs';
import { boot } from '../../../support/nest/application.js';

type Work = () => unknown;

@Injectable()
class Bank {
  @Locked('account:1', { transaction: true })
  async withdraw(work: Work): Promise<void> {
    await work();
  }
}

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

it('a method that never uses its transaction causes one warning, at the tenth call', async () => {
  await start('Knex');
  await withdraw(9);
  expect(warnings).toEqual([]);
  for (const times of [1, 11]) {
    await withdraw(times);
    expect(warnings).toEqual([expect.stringMatching(/Bank\.withdraw.* without using/)]);
  }
});

it('the trivial query at the start of a turn is no use of the transaction', async () => {
  class Teller {
    @Locked('account:1', { transaction: true })
    async serve(work: Work): Promise<void> {
      await work();
    }
  }
  client = await openClient('Knex', database.url, 2);
  app = await boot({ providers: [Teller] }, { backend: memory(), lease: '5s', transactions: client.transactions });
  const teller = app.get(Teller);
  await teller.serve(() => Promise.all([teller.serve(() => sleep(600)), teller.serve(() => undefined)]));
  for (let i = 0; i < 9; i++) await teller.serve(() => undefined);
  expect(warnings).toEqual([expect.stringMatching(/Teller\.serve.* without using/)]);
});

it('a method that usually returns early causes no warning', async () => {
  await start('Knex');
  await withdraw(9);
  await withdraw(1, () => client.read(1));
  await withdraw(11);
  expect(warnings).toEqual([]);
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
