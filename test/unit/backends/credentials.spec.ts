import { inspect } from 'node:util';
import { jest } from '@jest/globals';
import * as ioredis from 'ioredis';
import mysql2 from 'mysql2';
import { createClient } from 'redis';
import { DataSource } from 'typeorm';
import { redis, redisQuorum } from '../../../lib/backends/redis/index.js';
import { watchIoredisLogin } from '../../../lib/backends/redis/client/client.login.js';
import { duplicateClient } from '../../../lib/backends/redis/client/ioredis.duplicate.js';
import { openRedis } from '../../../lib/backends/redis/redis.options.js';
import { mysql } from '../../../lib/backends/sql/mysql/index.js';
import { openMysql } from '../../../lib/backends/sql/mysql/mysql.options.js';
import { postgres } from '../../../lib/backends/sql/postgres/index.js';
import { typeorm } from '../../../lib/backends/typeorm/index.js';
import { type CredentialsFunction, parseCredentials } from '../../../lib/core/backend/credentials.js';

const SECRET = 'hunter2';
const REDIS_URL = 'redis://127.0.0.1:1';
const MYSQL_URL = 'mysql://app@127.0.0.1:1/shop';
const POSTGRES_URL = 'postgres://app@127.0.0.1:1/shop';
const credentials: CredentialsFunction = () => ({ password: SECRET });

describe('the call of a `credentials` function', () => {
  beforeEach(() => void jest.useFakeTimers());
  afterEach(() => void jest.useRealTimers());

  async function getFailure(option: () => unknown): Promise<unknown> {
    const failure = parseCredentials(option)(2_000).catch((error: unknown) => error);
    await jest.runAllTimersAsync();
    return await failure;
  }

  it('is shared by simultaneous attempts, is repeated for a later one, and leaves no timer', async () => {
    let calls = 0;
    const get = parseCredentials(() => Promise.resolve({ username: 'app', password: `token-${++calls}` }));
    const first = { username: 'app', password: 'token-1' };
    expect(await Promise.all([get(2_000), get(2_000)])).toEqual([first, first]);
    expect(await get(2_000)).toEqual({ username: 'app', password: 'token-2' });
    expect(jest.getTimerCount()).toBe(0);
  });

  it.each<unknown>([
    new Error(`Unexpected token in "${SECRET}"`),
    Object.assign(new Error('denied'), { code: SECRET, name: SECRET }),
    {
      get code(): never {
        throw new Error(SECRET);
      },
    },
    SECRET,
    undefined,
  ])('omits what the function throws (%#)', async (thrown) => {
    const failure = await getFailure(() => {
      throw thrown;
    });
    expect(String(failure)).toContain('The `credentials` function threw an error.');
    expect(inspect(failure, { showHidden: true })).not.toContain(SECRET);
  });

  it('names the code of a system error', async () => {
    const failure = await getFailure(() => Promise.reject(Object.assign(new Error(SECRET), { code: 'ENOENT' })));
    expect(String(failure)).toContain('The `credentials` function threw ENOENT.');
  });

  it.each([
    undefined,
    null,
    SECRET,
    { token: SECRET },
    { password: '' },
    { password: Buffer.from(SECRET) },
    { username: 7, password: SECRET },
  ])('refuses a result that is not a login (%#)', async (result) => {
    const failure = await getFailure(() => result);
    expect(String(failure)).toContain('The `credentials` function must return { password }');
    expect(inspect(failure, { showHidden: true })).not.toContain(SECRET);
  });

  it('is given up after half of the operation timeout, and does not hold up the next call', async () => {
    let calls = 0;
    const get = parseCredentials(() => (++calls === 1 ? new Promise(() => undefined) : { password: SECRET }));
    const failure = get(2_000).catch(String);
    await jest.runAllTimersAsync();
    expect(await failure).toContain('The `credentials` function did not return within 1000 ms.');
    expect(await get(2_000)).toEqual({ password: SECRET });
  });
});

describe('the option `credentials`', () => {
  const refusal = (advice: string): Error =>
    expect.objectContaining({ name: 'LockOptionsError', message: expect.stringContaining(advice) }) as Error;

  it.each([SECRET, { password: SECRET }, null])('must be a function (%#)', (value) => {
    const options = { credentials: value as never };
    for (const open of [() => redis({ url: REDIS_URL, ...options }), () => mysql({ url: MYSQL_URL, ...options })]) {
      expect(open).toThrow(refusal('must be a function'));
      expect(open).not.toThrow(SECRET);
    }
  });

  it('is refused on PostgreSQL, which has a `password` function', () => {
    const options = { url: POSTGRES_URL, credentials };
    expect(() => postgres(options)).toThrow(refusal('whose `password` is a function'));
    const dataSource = new DataSource({ type: 'postgres', url: POSTGRES_URL });
    expect(() => typeorm({ dataSource, credentials })).toThrow(refusal('whose `password` is a function'));
  });

  it('is refused on SQLite', () => {
    const dataSource = { options: { type: 'better-sqlite3', database: 'locks.db' } } as DataSource;
    expect(() => typeorm({ dataSource, credentials })).toThrow(refusal('credentials'));
  });

  it("is refused with the user's Redis client", () => {
    for (const client of [new ioredis.Redis(REDIS_URL, { lazyConnect: true }), createClient({ url: REDIS_URL })]) {
      const target = { client, credentials };
      expect(() => redis(target)).toThrow(refusal('`credentialsProvider`'));
      const others = [{ url: REDIS_URL }, { url: 'redis://127.0.0.1:2' }];
      expect(() => redisQuorum([target, ...others])).toThrow(refusal('`credentialsProvider`'));
    }
  });

  it('changes ioredis only if it is set', () => {
    class Redis extends ioredis.Redis {}
    openRedis({ url: REDIS_URL }, { ...ioredis, Redis });
    expect(Object.hasOwn(Redis.prototype, 'connect')).toBe(false);
    openRedis({ url: REDIS_URL, credentials }, { ...ioredis, Redis });
    expect(Object.hasOwn(Redis.prototype, 'connect')).toBe(true);
  });

  it.each(['connector', 'condition'])('fails the startup on an imitation of ioredis without `%s`', (member) => {
    class Redis extends ioredis.Redis {
      constructor(options: object) {
        super(options);
        Object.defineProperty(this, member, { get: () => undefined, set: () => undefined });
      }
    }
    const driver = { ...ioredis, Redis: Redis as typeof ioredis.Redis };
    const open = (): unknown => openRedis({ url: REDIS_URL, credentials }, driver);
    expect(open).toThrow('The option `credentials` does not work with this version of ioredis.');
    expect(open).toThrow(expect.objectContaining({ transient: false }));
  });

  it.each(['config', '_freeConnections'])(
    'fails the startup on an imitation of mysql2 without `%s`',
    async (member) => {
      const createPool = (options: object): object =>
        Object.assign(mysql2.createPool(options), { [member]: undefined });
      await expect(openMysql({ url: MYSQL_URL, credentials }, { createPool }).ping()).rejects.toMatchObject({
        message: expect.stringContaining('The option `credentials` does not work with this version of mysql2.'),
        transient: false,
      });
    },
  );
});

describe("the duplicate of the user's ioredis client", () => {
  /** @param customize stands for the code in an overridden `duplicate()` */
  function duplicate(
    customize?: (options: ioredis.RedisOptions) => void,
  ): [ioredis.RedisOptions, ioredis.RedisOptions] {
    const client = new ioredis.Redis(REDIS_URL, { lazyConnect: true, username: 'app', password: 'old' });
    client.duplicate = () => {
      const copy = new ioredis.Redis({ ...client.options, replyMapping: 'legacy' });
      customize?.(copy.options);
      return copy;
    };
    return [client.options, (duplicateClient(client, watchIoredisLogin(client), 2_000) as ioredis.Redis).options];
  }

  const NEXT = { username: 'app2', password: 'new' };

  it('follows the login of the client', () => {
    const [original, copy] = duplicate();
    Object.assign(original, NEXT);
    expect({ ...copy }).toMatchObject(NEXT);
  });

  it('keeps a login of its own', () => {
    const [original, copy] = duplicate((options) => (options.username = 'subscriber'));
    Object.assign(original, NEXT);
    expect({ ...copy }).toMatchObject({ username: 'subscriber', password: 'old' });
  });

  it('keeps a getter of its own', () => {
    const [original, copy] = duplicate((options) => Object.defineProperty(options, 'password', { get: () => 'old' }));
    Object.assign(original, NEXT);
    expect({ ...copy }).toMatchObject({ username: 'app', password: 'old' });
  });

  it('keeps a login that it is assigned later', () => {
    const [original, copy] = duplicate();
    copy.password = 'own';
    expect(original.password).toBe('old');
    Object.assign(original, NEXT);
    expect({ ...copy }).toMatchObject({ username: 'app', password: 'own' });
  });
});
