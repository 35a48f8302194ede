// Runs the example of "Row locks on MySQL and MariaDB" inside fenced transactions that have read before.
import { resolve } from 'node:path';
import { fencedTransaction } from 'nestjs-locked/typeorm';
import { DataSource } from 'typeorm';
import { useBank } from '../../support/fencing/bank.fixture.js';
import { createLocker } from '../../support/fencing/leases.fixture.js';
import { readCodeBlocks } from '../../support/manual.js';
import { refusalOf } from '../../support/refusal-of.js';
import { Item, Reservation } from './contexts/joined-methods.js';
import { ExampleProject } from './example-project.js';

type Service = new (dataSource: DataSource) => { reserve(itemId: number): Promise<void> };

const PAGE = 'docs/reference/joined-methods.md';
const IMPORTS = `
import { ConflictException, Injectable } from '@nestjs/common';
import { DataSource, Item, Reservation } from '${resolve('test/package/docs/contexts/joined-methods.ts')}';
`;

const bank = useBank('mariadb', {
  items: 'CREATE TABLE items (id int PRIMARY KEY, stock int NOT NULL)',
  reservations: 'CREATE TABLE reservations (id int AUTO_INCREMENT PRIMARY KEY, itemId int NOT NULL)',
});
let project: ExampleProject;
let source: DataSource;

beforeAll(async () => {
  project = await ExampleProject.create('docs/guides/database-writes.md');
  source = await new DataSource({ type: 'mariadb', url: bank.url, entities: [Item, Reservation] }).initialize();
});
afterAll(() => Promise.all([source.destroy(), project.remove()]));

/** Sends 26 orders for 18 items, each under the key of its own customer. Returns the errors. */
async function orderTogether(change = (code: string) => code): Promise<unknown[]> {
  const [code = ''] = await readCodeBlocks(PAGE, 'Row locks on MySQL and MariaDB');
  const { ReservationService } = await project.importCode<{ ReservationService: Service }>(IMPORTS + change(code));
  const service = new ReservationService(source);
  const locker = createLocker();
  await bank.query('INSERT INTO items VALUES (1, 18)');

  const order = () => source.query('SELECT balance FROM accounts').then(() => service.reserve(1));
  const calls = Array.from({ length: 26 }, (_, customer) =>
    locker.using(`customer:${customer}`, (lease) => fencedTransaction(source, lease, order)),
  );
  return (await Promise.allSettled(calls)).flatMap((call) =>
    call.status === 'rejected' ? [call.reason as unknown] : [],
  );
}

it('reserves exactly the stock', async () => {
  expect(await orderTogether()).toMatchObject(Array(8).fill({ message: 'Sold out' }));
  expect(await source.manager.count(Reservation)).toBe(18);
});

it('is refused without the lock of its count', async () => {
  const errors = await orderTogether((code) => code.replace(/lock, \/\/ without this.*/, ''));
  expect(errors).toMatchObject(Array(26).fill(refusalOf('fencing-old-snapshot')));
  expect(await source.manager.count(Reservation)).toBe(0);
});
