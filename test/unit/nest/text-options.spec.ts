// Options as `ConfigService` returns them from a secret or a .env file: as text, often with a line break.

import 'reflect-metadata';
import { Test } from '@nestjs/testing';
import { parseCassandraUrl } from '../../../lib/backends/cassandra/cassandra.url.js';
import { createClient, type MongoClientClass } from '../../../lib/backends/mongodb/mongodb.url.js';
import { parseRedisUrl } from '../../../lib/backends/redis/client/redis.url.js';
import type { Ioredis } from '../../../lib/backends/redis/client/client.source.js';
import { parseServerUrl } from '../../../lib/backends/sql/config/sql.url.js';
import { parseSqliteUrl } from '../../../lib/backends/sql/sqlite/sqlite.url.js';
import { parseZookeeperUrl } from '../../../lib/backends/zookeeper/zookeeper.url.js';
import { parseBoolean, parseInteger } from '../../../lib/core/contract/option-checks.js';
import { getProbe } from '../../../lib/core/locker-probe.js';
import { prepareSettings } from '../../../lib/core/prepared-calls.js';
import { Leader, Locker, LockModule, LockService, memory } from '../../../lib/index.js';
import { parsePresets } from '../../../lib/nest/metadata/preset.parser.js';
import { parseZone } from '../../../lib/nest/schedule/time-zone.js';

/** The compiler trusts the type argument of `ConfigService.get()`. */
const asTyped = (text: string): never => text as never;

describe('a switch', () => {
  it.each([
    ['true', true],
    ['TRUE\r', true],
    ['1', true],
    [' false\n', false],
    ['False', false],
    ['0', false],
  ])('%j means %s', (text, expected) => {
    expect(parseBoolean('heartbeat', text)).toBe(expected);
  });

  it.each(['', 'off', '"true"', 'true # for now', '2'])('%j is refused', (text) => {
    expect(() => parseBoolean('heartbeat', text)).toThrow('Option `heartbeat` must be true or false.');
  });

  it.each([
    ['strict', 'strict'],
    ['checkOrder', 'order'],
  ] as const)('turns `%s` on and off', (option, part) => {
    const read = (text: string) => getProbe(new Locker(memory(), { [option]: asTyped(text) })).context[part];
    expect(read('true')).toBeDefined();
    expect(read('false')).toBeUndefined();
  });

  it('turns off an option that is otherwise a setting', () => {
    const options = { warnAfter: asTyped('false\n'), handOver: asTyped('false') };
    expect(prepareSettings(new Locker(memory()), options)).toMatchObject({ warnAfterMs: Infinity, turns: 1 });
    expect(parsePresets({ report: { warnAfter: 'false' } }).get('report')).toEqual({ warnAfter: false });
  });

  it("runs a leader with `disabled: 'false'`, but not with 'true'", async () => {
    const started: string[] = [];
    let onStart!: () => void;
    const hasStarted = new Promise<void>((resolve) => (onStart = resolve));
    const lead = (name: string, signal: AbortSignal) => {
      started.push(name);
      onStart();
      return new Promise<void>((resolve) => signal.addEventListener('abort', () => resolve()));
    };
    class Feeds {
      @Leader('disabled', { disabled: asTyped('true') })
      disabled({ signal }: { signal: AbortSignal }) {
        return lead('disabled', signal);
      }

      @Leader('enabled', { disabled: asTyped('false') })
      enabled({ signal }: { signal: AbortSignal }) {
        return lead('enabled', signal);
      }
    }
    const imports = [LockModule.forRoot({ backend: memory() })];
    const app = await (await Test.createTestingModule({ imports, providers: [Feeds] }).compile()).init();
    await hasStarted;
    await app.close();
    expect(started).toEqual(['enabled']);
  });
});

describe('a count', () => {
  it.each(['20', ' 20', '20\r\n'])('%j means 20', (text) => {
    expect(parseInteger('permits', text, 1)).toBe(20);
  });

  it.each(['', '1.000', '1,000', '1e3', '0x10', '-1', '0'])('%j is refused', (text) => {
    expect(() => parseInteger('permits', text, 1)).toThrow('Option `permits` must be a whole number of at least 1.');
  });
});

it('LockModule applies options that are all text', async () => {
  const options = { backend: 'memory:\n', wait: '0', lease: '20s\n', quota: { held: asTyped('2\n') } };
  const switches = { heartbeat: asTyped('false'), joinRepositories: asTyped('false') };
  const app = await Test.createTestingModule({ imports: [LockModule.forRoot({ ...options, ...switches })] }).compile();
  const locks = app.get(LockService);
  const [first, second] = [await locks.acquire('a'), await locks.acquire('b')];

  expect(first.lengthMs).toBe(20_000);
  await expect(locks.acquire('a')).rejects.toMatchObject({ code: 'LOCK_BUSY' });
  await expect(locks.acquire('c')).rejects.toMatchObject({ code: 'LOCK_QUOTA' });
  await Promise.all([first.release(), second.release()]);
  await app.close();
});

it.each([' Asia/Tokyo', 'Asia/Tokyo\r\n', 'UTC+9\n'])('the time zone %j is nine hours ahead', (timeZone) => {
  expect(parseZone({ timeZone })(0)).toBe(9 * 3_600_000);
});

describe('a line break in a URL is ignored', () => {
  /** An imitation of a driver's client, which records its arguments. */
  class Recorder {
    readonly args: unknown[];

    constructor(...args: unknown[]) {
      this.args = args;
    }

    on(): this {
      return this;
    }
  }

  const readRedis = (url: string) => {
    const client = parseRedisUrl(url, { Redis: Recorder } as unknown as Ioredis).create(1_000);
    const { host, port, password, db } = (client as unknown as Recorder).args[0] as Record<string, unknown>;
    return { host, port, password, db };
  };
  const readMongodb = (url: string) =>
    (createClient(Recorder as unknown as MongoClientClass, url) as unknown as Recorder).args[0];

  it.each<[string, (url: string) => unknown]>([
    ['redis://app:secret|@cache|:6379/2|', readRedis],
    ['postgres://app:secret|@db|:5432/shop|?createTable=true|', parseServerUrl],
    ['mysql://app:secret|@db|:3306/shop|', parseServerUrl],
    ['sqlite:/var/lib/shop|/locks.db|', parseSqliteUrl],
    ['zookeeper://app:secret|@a|,b:2181|/shop|', parseZookeeperUrl],
    ['cassandra://app:secret|@a|,b:9042/shop|', parseCassandraUrl],
    ['mongodb://app:secret|@db|:27017/shop|', readMongodb],
  ])('at each | in %s', (template, read) => {
    expect(read(template.replaceAll('|', '\r\n'))).toEqual(read(template.replaceAll('|', '')));
  });
});
