import type { Benchmark, Measure } from '../../support/benchmark.js';
import { runInChild } from '../../support/child.js';
import { NESTJS_LOCKED } from '../../support/subject.js';
import { withRedis } from '../support/with-redis.js';
import { type Build, COLD_LOCKS, type Library, measureNewKeys, WORKERS } from './new-keys.work.js';

export const THIS_BUILD: Build = { core: 'nestjs-locked/core', redis: 'nestjs-locked/redis' };

export const newKeysCase =
  (library: Library): Measure =>
  ({ ms }) =>
    withRedis(({ url }) => runInChild('redis/uncontended/new-keys.work', measureNewKeys, { library, url, ms }));

/** @param otherBuild another build of nestjs-locked, to measure as a further case */
export function redisNewKeys(otherBuild?: Build): Benchmark {
  return {
    name: 'Redis, one process, a new key for each lock',
    settings:
      `using() with the default options; cold: the first ${String(COLD_LOCKS)} locks on an open connection; ` +
      `CPU and commands per warm lock, including commands inside scripts; then ${String(WORKERS)} workers on their own keys`,
    cases: {
      'raw SET NX PX': newKeysCase('raw'),
      Verrou: newKeysCase('verrou'),
      [NESTJS_LOCKED]: newKeysCase(THIS_BUILD),
      ...(otherBuild && { [`${NESTJS_LOCKED}, other build`]: newKeysCase(otherBuild) }),
    },
  };
}
