import type { Benchmark } from '../support/benchmark.js';
import { createContest, type StartCase } from '../support/contest.js';
import { NESTJS_LOCKED } from '../support/subject.js';
import { lockOneKey } from './mongodb.work.js';
import { withReplicaSet } from './with-mongodb.js';

function createCase(module: string): StartCase<string> {
  return (processes, url) => processes.start('mongodb/mongodb.work', lockOneKey, { module, url });
}

export const mongodbUncontended: Benchmark = {
  name: 'MongoDB replica set of one member, one process, one key, uncontended',
  settings: 'journaled majority writes in both cases',
  ...createContest({
    // A pair takes a few ms.
    turnMs: 100,
    withServers: withReplicaSet,
    cases: {
      'bare insertOne + deleteOne': createCase('mongodb/document'),
      [NESTJS_LOCKED]: createCase(`mongodb/${NESTJS_LOCKED}`),
    },
  }),
};
