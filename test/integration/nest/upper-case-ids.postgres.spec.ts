// PostgreSQL finds one row by both spellings of a UUID.
import { type INestApplicationContext, Injectable } from '@nestjs/common';
import { EventEmitter2, EventEmitterModule, OnEvent } from '@nestjs/event-emitter';
import { TypeOrmModule } from '@nestjs/typeorm';
import { Locked } from 'nestjs-locked';
import { fenceTableDdl } from 'nestjs-locked/fencing';
import { postgres } from 'nestjs-locked/postgres';
import { currentTransaction } from 'nestjs-locked/typeorm';
import { DataSource } from 'typeorm';
import { boot } from '../../support/nest/application.js';
import { startServer } from '../../support/servers/start-server.js';

const ID = '6f9619ff-8b86-4011-b42d-00c04fc964ff';
const UPPER_ID = ID.toUpperCase();

async function add(id: string, amount: number): Promise<void> {
  const transaction = currentTransaction();
  const [{ balance }] = await transaction.query<[{ balance: number }]>('SELECT * FROM accounts WHERE id = $1', [id]);
  await transaction.query('UPDATE accounts SET balance = $2 WHERE id = $1', [id, balance + amount]);
}

@Injectable()
class Bank {
  @Locked('account:<id>', { transaction: true })
  async deposit(id: string): Promise<void> {
    await add(id, 1);
  }

  @Locked('account:<id>', { transaction: true })
  async depositAsOtherSpelling(id: string): Promise<void> {
    await this.deposit(id === ID ? UPPER_ID : ID);
  }

  @Locked('account:<id>', { transaction: true, batch: 10 })
  async depositAll(id: string, amounts: number[]): Promise<number[]> {
    await add(id, amounts.length);
    return amounts;
  }

  @OnEvent('paid')
  @Locked('account:<id>', { transaction: true })
  async onPaid(id: string): Promise<void> {
    await add(id, 1);
  }
}

let server: Awaited<ReturnType<typeof startServer>>;
let apps: INestApplicationContext[];
let database: DataSource;

beforeAll(async () => {
  server = await startServer('postgres');
  const { url } = server;
  const start = (): Promise<INestApplicationContext> =>
    boot(
      { imports: [EventEmitterModule.forRoot(), TypeOrmModule.forRoot({ type: 'postgres', url })], providers: [Bank] },
      { backend: postgres({ url, createTable: true }) },
    );
  apps = [await start(), await start()];
  database = apps[0]!.get(DataSource);
  await database.query(fenceTableDdl('postgres'));
  await database.query(`CREATE TABLE accounts AS SELECT '${ID}'::uuid AS id, 0 AS balance`);
}, 120_000);

afterAll(async () => {
  await Promise.all(apps.map((app) => app.close()));
  await server.stop();
});

it.each<[string, (app: INestApplicationContext, id: string) => Promise<unknown>]>([
  ['a method', (app, id) => app.get(Bank).deposit(id)],
  ['a nested method', (app, id) => app.get(Bank).depositAsOtherSpelling(id)],
  ['a batch', (app, id) => app.get(Bank).depositAll(id, [1])],
  ['a listener', (app, id) => app.get(EventEmitter2).emitAsync('paid', id)],
])('loses no update and uses one fence row if %s gets both spellings', async (_, call) => {
  await database.query('UPDATE accounts SET balance = 0');
  await Promise.all(apps.flatMap((app) => [UPPER_ID, ID, UPPER_ID, ID, UPPER_ID].map((id) => call(app, id))));
  expect(await database.query('SELECT balance FROM accounts')).toEqual([{ balance: 10 }]);
  expect(await database.query('SELECT resource FROM nestjs_locked_fences')).toEqual([{ resource: `account:${ID}` }]);
});
