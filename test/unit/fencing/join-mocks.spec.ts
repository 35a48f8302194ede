// What jest.mock() leaves in place of the Pool of pg.
import { jest } from '@jest/globals';
import mysql from 'mysql2';
import { joinTransactions, pgTransactions, prismaPool, prismaTransactions } from 'nestjs-locked/fencing';
import { Sequelize } from 'sequelize';

type Class = new () => object;

class FakePrisma {
  $transaction = (): string => 'faked';
  $queryRawUnsafe(): void {}
}

it.each<[string, unknown]>([
  ['a mock function', jest.fn()],
  ['a mock function that returns an object', jest.fn(() => ({ query: jest.fn() }))],
  [
    'a class without queries',
    {
      Pool: class {
        end(): void {}
      },
    }.Pool,
  ],
  ['an automatic mock', jest.createMockFromModule<{ Pool: unknown }>('pg').Pool],
])('accepts an instance of %s in place of a Pool', (_, Mock) => {
  const pool = new (Mock as Class)();
  expect(joinTransactions(pool as never)).toBe(pool);
  expect(prismaPool(pool as never)).toBe(pool);
});

it('refuses an empty mock when it is registered', () => {
  const Mock = jest.fn() as Class;
  expect(() => prismaTransactions(new Mock() as never)).toThrow(/expected a PrismaClient/);
  expect(() => pgTransactions(joinTransactions(new Mock() as never))).toThrow(/expected a Pool of pg/);
});

it('refuses real clients that cannot join', () => {
  const pool = mysql.createPool({});
  for (const other of [Sequelize, FakePrisma, jest.fn(), pool, pool.promise(), new FakePrisma()])
    expect(() => joinTransactions(other as never)).toThrow(/needs an instance of the Pool of pg/);
  for (const other of [undefined, null, 'postgres://', {}, FakePrisma, pool, pool.promise()])
    expect(() => prismaPool(other as never)).toThrow(/needs an instance of the Pool of pg/);
  pool.end();
});
