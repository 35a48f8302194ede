import type { Benchmark } from '../../support/benchmark.js';
import { runInChild } from '../../support/child.js';
import { PEER_SETTINGS, uncontendedCases } from '../support/cases.js';
import { listScriptCommands } from '../support/command-count.js';
import { withRedis } from '../support/with-redis.js';
import { measureManyKeys, measureOneKey } from './pairs.work.js';

const KEYS = 64;
const TIMES = { leaseMs: 10_000, waitMs: 15_000 };

export const redisUncontended: Benchmark = {
  name: 'Redis, one process, one uncontended key',
  settings: `commands counted by the server; ${PEER_SETTINGS}`,
  cases: uncontendedCases((subject, { ms }) =>
    withRedis(async ({ url }) => {
      const scriptCommands = await listScriptCommands(subject.module, url);
      return await runInChild('redis/uncontended/pairs.work', measureOneKey, {
        ...subject,
        ...TIMES,
        url,
        scriptCommands,
        ms,
      });
    }),
  ),
};

export const redisDistinct: Benchmark = {
  name: `Redis, one process, ${String(KEYS)} workers, one key per worker`,
  settings: `commands counted by the server; ${PEER_SETTINGS}`,
  cases: uncontendedCases((subject, { ms }) =>
    withRedis(async ({ url }) => {
      const scriptCommands = await listScriptCommands(subject.module, url);
      return await runInChild('redis/uncontended/pairs.work', measureManyKeys, {
        ...subject,
        ...TIMES,
        url,
        scriptCommands,
        ms,
        keys: KEYS,
      });
    }),
  ),
};
