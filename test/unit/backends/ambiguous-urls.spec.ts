import { inspect } from 'node:util';
import { mongodb } from 'nestjs-locked/mongodb';
import { postgres } from 'nestjs-locked/postgres';
import { mysql } from 'nestjs-locked/mysql';
import { redis } from 'nestjs-locked/redis';
import { zookeeper } from 'nestjs-locked/zookeeper';

function getError(open: () => unknown): unknown {
  try {
    open();
  } catch (error) {
    return error;
  }
  throw new Error('The URL was accepted.');
}

describe.each<[string, (rest: string) => unknown]>([
  ['PostgreSQL', (rest) => postgres({ url: `postgres://${rest}` })],
  ["PostgreSQL's `listen`", (rest) => postgres({ url: 'postgres://db/shop', listen: `postgres://${rest}` })],
  ['MySQL', (rest) => mysql({ url: `mysql://${rest}` })],
  ['MongoDB', (rest) => mongodb({ url: `mongodb://${rest}` })],
  ['Redis Sentinel', (rest) => redis({ url: `redis+sentinel://${rest}` })],
  ['ZooKeeper', (rest) => zookeeper({ url: `zookeeper://${rest}` })],
])('a URL of %s', (_, open) => {
  it.each([
    'app:canary@canary/canary@db',
    'app:canary@canary.canary/canary@db.internal',
    'app:canary@canary:5432/canary@db',
    'app:canary@localhost/canary@db',
    'app:54321/canary@db',
    'app:54321/canary@db:5432',
  ])('is refused if the password may continue in the path: %s', (rest) => {
    const error = getError(() => open(rest));
    expect(error).toMatchObject({ code: 'LOCK_OPTIONS', message: expect.stringMatching(/is ambiguous.*%40.*%2F/) });
    expect(inspect(error, { depth: 9, showHidden: true })).not.toMatch(/canary|54321/);
  });

  it.each(['app:a%40b%2Fc@db:5432/shop', 'app:secret@db/shop%40eu'])('may be %s', (rest) => {
    expect(() => open(rest)).not.toThrow();
  });
});

it('accepts an @ in the path if no password can precede it', () => {
  expect(() => postgres({ url: 'postgres://app@db/shop@eu' })).not.toThrow();
});
