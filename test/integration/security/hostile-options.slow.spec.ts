/*
 * Option values of any shape are accepted, or rejected with LockOptionsError.
 */
import * as fc from 'fast-check';
import { cassandra } from '../../../lib/backends/cassandra/index.js';
import { memory } from '../../../lib/backends/memory/index.js';
import { mongodb } from '../../../lib/backends/mongodb/index.js';
import { redis, redisQuorum } from '../../../lib/backends/redis/index.js';
import { mysql } from '../../../lib/backends/sql/mysql/index.js';
import { postgres } from '../../../lib/backends/sql/postgres/index.js';
import { sqlite } from '../../../lib/backends/sql/sqlite/index.js';
import { typeorm } from '../../../lib/backends/typeorm/index.js';
import { zookeeper } from '../../../lib/backends/zookeeper/index.js';
import { loadBackend } from '../../../lib/backends/backend.loader.js';
import { Locker, LockOptionsError } from '../../../lib/core/index.js';
import { openLockers } from '../../../lib/nest/service/open-lockers.js';
import { ShutdownBudget } from '../../../lib/nest/lifecycle/shutdown/shutdown.budget.js';
import { propertyRuns } from '../../support/rounds.js';
import { allowWarnings } from '../../support/allow-warnings.js';

// Random options may be valid but questionable.
allowWarnings(/^NESTJS_LOCKED_/);

/** Prototype pollution payloads. They must neither set an option nor modify a prototype. */
const POLLUTION = [
  '{"__proto__":{"wait":0,"polluted":true}}',
  '{"constructor":{"prototype":{"polluted":true}}}',
  '{"handOver":{"__proto__":{"polluted":true}}}',
  '{"backends":{"__proto__":{"backend":"memory:"}}}',
  '{"quota":{"__proto__":{"held":1}}}',
].map((text): unknown => JSON.parse(text));

const anything = fc.oneof(
  {
    weight: 6,
    arbitrary: fc.anything({ withBigInt: true, withNullPrototype: true, withDate: true }),
  },
  { weight: 1, arbitrary: fc.constantFrom(...POLLUTION, Symbol('10'), { [Symbol('wait')]: 1 }) },
  {
    weight: 2,
    arbitrary: fc.constantFrom('10', '1s', 's', '1e999ms', 150, -1, 2 ** 31, 1e-3, NaN, Infinity, 'x'.repeat(101)),
  },
);

/** Also generates objects with real option names and arbitrary values, which get further into the validation. */
function withNames(...names: readonly string[]): fc.Arbitrary<unknown> {
  const known = fc.record(Object.fromEntries(names.map((name) => [name, anything])), { requiredKeys: [] });
  return fc.oneof(anything, known);
}

const LOCK_OPTIONS = ['wait', 'lease', 'minHold', 'maxHold', 'mode', 'handOver', 'namespace'];
const CALL_OPTIONS = [...LOCK_OPTIONS, 'signal', 'label', 'onBusy', 'onLost', 'awaitRelease'];
const RUNS = propertyRuns(1_000);

/** Error messages must stay readable, so they must not repeat a long input in full. */
const MAX_MESSAGE_LENGTH = 1_000;
const SCHEMES = ['redis', 'redis+sentinel', 'rediss+cluster', 'postgres', 'mysql', 'mariadb', 'sqlite', 'zookeeper'];

function urlsWithScheme(scheme: string): fc.Arbitrary<string> {
  return fc.string({ unit: 'grapheme', maxLength: 40 }).map((rest) => `${scheme}://${rest}`);
}

const locker = new Locker(memory({ singleProcess: true }));

/** Acquires a key and releases it immediately. */
async function acquireAndRelease(method: 'acquire' | 'tryAcquire', options: unknown): Promise<void> {
  const lease = await locker[method]('key', options as never);
  await lease?.release();
}

const TYPEORM_OPTIONS = ['dataSource', 'table', 'schema', 'createTable', 'poolSize', 'listen', 'onWarning'];
const MYSQL_OPTIONS = ['url', 'pool', 'table', 'createTable', 'poolSize', 'onWarning'];
const POSTGRES_OPTIONS = [...MYSQL_OPTIONS, 'schema', 'listen'];
const STORE_OPTIONS = ['url', 'client', 'idleTtl', 'maxPollInterval'];
const MONGODB_OPTIONS = [...STORE_OPTIONS, 'connection', 'database', 'collection'];
const CASSANDRA_OPTIONS = [
  ...STORE_OPTIONS,
  'keyspace',
  'table',
  'createTable',
  'serialConsistency',
  'localDataCenter',
  'tls',
];
const REDIS_OPTIONS = [
  'url',
  'connection',
  'client',
  'prefix',
  'keyOf',
  'compat',
  'foreignRetry',
  'minReplicas',
  'strict',
];

/** Every function that accepts options, with the option names to generate for it. */
const ENTRY_POINTS: Readonly<Record<string, readonly [names: readonly string[], read: (options: unknown) => unknown]>> =
  {
    'a Locker': [[...LOCK_OPTIONS, 'name', 'quota', 'clock'], (options) => new Locker(memory(), options as never)],
    "a Locker's backend": [['name', 'acquire'], (backend) => new Locker(backend as never)],
    'acquire()': [CALL_OPTIONS, (options) => acquireAndRelease('acquire', options)],
    'tryAcquire()': [CALL_OPTIONS, (options) => acquireAndRelease('tryAcquire', options)],
    'using()': [CALL_OPTIONS, (options) => locker.using('key', options as never, () => 'done')],
    'close()': [['drain'], (options) => new Locker(memory()).close(Object(options) as never)],
    'the module': [
      [...LOCK_OPTIONS, 'backend', 'backends', 'quota', 'shutdown'],
      (options) => openLockers(Object(options) as never, ['default']),
    ],
    "the module's shutdown": [['wait', 'drain'], (options) => new ShutdownBudget(Object(options) as never)],
    'memory()': [['singleProcess', 'clock'], (options) => memory(options as never)],
    'sqlite()': [['file', 'table', 'synchronous'], (options) => sqlite(options as never)],
    'typeorm()': [TYPEORM_OPTIONS, (options) => typeorm(options as never)],
    'postgres()': [POSTGRES_OPTIONS, (options) => postgres(options as never)],
    'mysql()': [MYSQL_OPTIONS, (options) => mysql(options as never)],
    'mongodb()': [MONGODB_OPTIONS, (options) => mongodb(options as never)],
    'cassandra()': [CASSANDRA_OPTIONS, (options) => cassandra(options as never)],
    'redis()': [REDIS_OPTIONS, (options) => redis(options as never)],
    'redisQuorum()': [['prefix', 'keyOf'], (options) => redisQuorum([TARGET, TARGET, TARGET], options as never)],
    "redisQuorum()'s servers": [['0', 'length'], (targets) => redisQuorum(targets as never)],
    'zookeeper()': [['url', 'session', 'root', 'access', 'containers'], (options) => zookeeper(options as never)],
  };
const TARGET = { url: 'redis://127.0.0.1' };

describe('F64: arbitrary options never hang, pollute a prototype, or throw anything but LockOptionsError', () => {
  it.each(Object.entries(ENTRY_POINTS))('validates the options of %s', async (_, [names, call]) => {
    let rejections = 0;
    await fc.assert(
      fc.property(withNames(...names), async (options) => {
        try {
          await call(options);
        } catch (error) {
          if (!(error instanceof LockOptionsError)) throw error;
          expect(error.message.length).toBeLessThan(MAX_MESSAGE_LENGTH);
          rejections++;
        }
      }),
      RUNS,
    );
    expect(rejections).toBeGreaterThan(RUNS.numRuns / 4);
    expect([({} as { polluted?: unknown }).polluted, Object.keys(Object.prototype)]).toEqual([undefined, []]);
    expect(locker.counts()).toEqual({ held: 0, waiting: 0 });
  });

  it('loads an arbitrary string as a URL, or rejects it with LockOptionsError', async () => {
    const urls = fc.oneof(
      fc.string({ unit: 'binary' }),
      fc.webUrl(),
      fc.constantFrom(...SCHEMES).chain(urlsWithScheme),
    );
    await fc.assert(
      fc.property(urls, async (url) => {
        const result = await loadBackend(url).catch((error: unknown) => error);
        if (result instanceof Error) expect(result).toBeInstanceOf(LockOptionsError);
      }),
      RUNS,
    );
  });
});
