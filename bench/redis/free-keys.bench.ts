import type { Benchmark } from '../support/benchmark.js';
import { runInChild } from '../support/child.js';
import { createContest, type StartCase } from '../support/contest.js';
import { type DelayProxy, withDelayProxy } from '../support/delay-proxy.js';
import { PAIR_TURN_MS } from '../support/pairs.js';
import { NESTJS_LOCKED } from '../support/subject.js';
import { CALLERS, FIRST_LOCKS, lockConcurrently, lockNewKeys, measureFirstLocks } from './free-keys.work.js';
import { type Library, RAW, UNAWAITED, VERROU } from './names.js';
import { withRedis } from './with-redis.js';

const WORK = 'redis/free-keys.work';
const LIBRARIES: readonly Library[] = [RAW, VERROU, NESTJS_LOCKED];
const SETTINGS = 'using() with the default options';
const ROUND_TRIP_MS = 1;

interface Server {
  readonly url: string;
}

function createCases<Case>(libraries: readonly Library[], create: (library: Library) => Case): Record<string, Case> {
  return Object.fromEntries(libraries.map((library) => [library, create(library)]));
}

export const redisNewKeys: Benchmark = {
  name: 'Redis, one process, a new key for each lock',
  settings: SETTINGS,
  ...createContest<Server>({
    turnMs: PAIR_TURN_MS,
    withServers: withRedis,
    cases: createCases(
      LIBRARIES,
      (library): StartCase<Server> =>
        (processes, { url }) =>
          processes.start(WORK, lockNewKeys, { library, url }),
    ),
  }),
};

export const redisNewKeysRemote: Benchmark = {
  name: `Redis at a round trip of ${String(ROUND_TRIP_MS)} ms, one process, a new key for each lock`,
  settings: `${SETTINGS}, unless stated; a proxy delays each request, except in the warm-up`,
  ownCases: [NESTJS_LOCKED, UNAWAITED],
  ...createContest<DelayProxy>({
    turnMs: PAIR_TURN_MS,
    withServers: (work) => withRedis(({ url }) => withDelayProxy(url, work)),
    cases: createCases([...LIBRARIES, UNAWAITED], (library): StartCase<DelayProxy> => async (processes, proxy) => {
      proxy.delayMs = 0;
      const measure = await processes.start(WORK, lockNewKeys, { library, url: proxy.url });
      proxy.delayMs = ROUND_TRIP_MS;
      return measure;
    }),
  }),
};

export const redisCallers: Benchmark = {
  name: `Redis, one process, ${String(CALLERS)} callers, each with its own key`,
  settings: SETTINGS,
  ...createContest<Server>({
    turnMs: 100,
    withServers: withRedis,
    cases: createCases(
      LIBRARIES,
      (library): StartCase<Server> =>
        (processes, { url }) =>
          processes.start(WORK, lockConcurrently, { library, url }),
    ),
  }),
};

export const redisFirstLocks: Benchmark = {
  name: `Redis, the first ${String(FIRST_LOCKS)} locks of a new process`,
  settings: `${SETTINGS}, on an open connection; each turn starts a process`,
  ...createContest<Server>({
    turnMs: 500,
    withServers: withRedis,
    cases: createCases(
      LIBRARIES,
      (library): StartCase<Server> =>
        (_, { url }) =>
          Promise.resolve(() => runInChild(WORK, measureFirstLocks, { library, url })),
    ),
  }),
};
