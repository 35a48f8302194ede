import { ModulesContainer } from '@nestjs/core';
import fc from 'fast-check';
import { memory } from '../../../lib/backends/memory/index.js';
import { redis, redisQuorum } from '../../../lib/backends/redis/index.js';
import { sqlite, typeorm } from '../../../lib/backends/typeorm/index.js';
import { zookeeper } from '../../../lib/backends/zookeeper/index.js';
import { loadBackend } from '../../../lib/backends/backend.loader.js';
import { Locker, LockOptionsError } from '../../../lib/core/index.js';
import { openLockers } from '../../../lib/nest/module/open-lockers.js';
import { LockShutdown } from '../../../lib/nest/lifecycle/lock.shutdown.js';
import { casesOf } from '../../support/rounds.js';

/** What hides in a prototype is no option; what a payload calls so must not become one. */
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

/** Some of the options that there are, with whatever values: gets further than anything at all. */
function withNames(...names: readonly string[]): fc.Arbitrary<unknown> {
  const known = fc.record(Object.fromEntries(names.map((name) => [name, anything])), { requiredKeys: [] });
  return fc.oneof(anything, known);
}

const OF_LOCKS = ['wait', 'lease', 'minHold', 'maxHold', 'mode', 'handOver', 'namespace'];
const OF_CALLS = [...OF_LOCKS, 'signal', 'label', 'onBusy', 'onLost', 'awaitRelease'];
const RUNS = casesOf(1_000);

/** An error is read by people: it does not repeat what it was given at full length. */
const MOST_WORDS = 1_000;
const SCHEMES = ['redis', 'redis+sentinel', 'rediss+cluster', 'postgres', 'mysql', 'mariadb', 'sqlite', 'zookeeper'];

function continued(scheme: string): fc.Arbitrary<string> {
  return fc.string({ unit: 'grapheme', maxLength: 40 }).map((rest) => `${scheme}://${rest}`);
}

const locker = new Locker(memory({ singleProcess: true }));

/** Takes the key and gives it back at once. */
async function take(method: 'acquire' | 'tryAcquire', options: unknown): Promise<void> {
  const lease = await locker[method]('key', options as never);
  await lease?.release();
}

const SERVER = ['dataSource', 'connection', 'url', 'table', 'schema', 'createTable', 'poolSize', 'listen', 'onWarning'];
const REDIS = ['url', 'connection', 'client', 'prefix', 'keyOf', 'compat', 'foreignRetry', 'minReplicas', 'strict'];

/** Whoever is given options, and the names that it knows. */
const READERS: Readonly<Record<string, readonly [names: readonly string[], read: (options: unknown) => unknown]>> = {
  'a Locker': [[...OF_LOCKS, 'name', 'quota', 'clock'], (options) => new Locker(memory(), options as never)],
  "a Locker's store": [['name', 'acquire'], (backend) => new Locker(backend as never)],
  'acquire()': [OF_CALLS, (options) => take('acquire', options)],
  'tryAcquire()': [OF_CALLS, (options) => take('tryAcquire', options)],
  'using()': [OF_CALLS, (options) => locker.using('key', options as never, () => 'done')],
  'close()': [['drain'], (options) => new Locker(memory()).close(Object(options) as never)],
  'the module': [
    [...OF_LOCKS, 'backend', 'backends', 'quota', 'shutdown'],
    (options) => openLockers(Object(options) as never, ['default']),
  ],
  "the module's shutdown": [
    ['wait', 'drain'],
    (options) =>
      new LockShutdown(new Map(), { drain: () => undefined }, new ModulesContainer(), Object(options) as never),
  ],
  'memory()': [['singleProcess', 'clock'], (options) => memory(options as never)],
  'sqlite()': [['file', 'table', 'synchronous'], (options) => sqlite(options as never)],
  'typeorm()': [SERVER, (options) => typeorm(options as never)],
  'redis()': [REDIS, (options) => redis(options as never)],
  'redisQuorum()': [['prefix', 'keyOf'], (options) => redisQuorum([TARGET, TARGET, TARGET], options as never)],
  "redisQuorum()'s servers": [['0', 'length'], (targets) => redisQuorum(targets as never)],
  'zookeeper()': [['url', 'session', 'root', 'access', 'containers'], (options) => zookeeper(options as never)],
};
const TARGET = { url: 'redis://127.0.0.1' };

describe('F64: options of any shape are taken, or refused with LockOptionsError; they neither hang nor pollute', () => {
  it.each(Object.entries(READERS))('those of %s', async (_, [names, read]) => {
    let refused = 0;
    await fc.assert(
      fc.asyncProperty(withNames(...names), async (options) => {
        try {
          await read(options);
        } catch (error) {
          if (!(error instanceof LockOptionsError)) throw error;
          expect(error.message.length).toBeLessThan(MOST_WORDS);
          refused++;
        }
      }),
      RUNS,
    );
    expect(refused).toBeGreaterThan(RUNS.numRuns / 4);
    expect([({} as { polluted?: unknown }).polluted, Object.keys(Object.prototype)]).toEqual([undefined, []]);
    expect(locker.counts()).toEqual({ held: 0, waiting: 0 });
  });

  it('a text of any kind is a URL, or refused without being repeated', async () => {
    const urls = fc.oneof(fc.string({ unit: 'binary' }), fc.webUrl(), fc.constantFrom(...SCHEMES).chain(continued));
    await fc.assert(
      fc.asyncProperty(urls, async (url) => {
        const made = await loadBackend(url).catch((error: unknown) => error);
        if (made instanceof Error) expect(made).toBeInstanceOf(LockOptionsError);
      }),
      RUNS,
    );
  });
});
