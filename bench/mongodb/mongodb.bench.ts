import type { Benchmark, Measure } from '../support/benchmark.js';
import { runInChild } from '../support/child.js';
import { NESTJS_LOCKED } from '../support/subject.js';
import { measureOneKey } from './mongodb.work.js';
import { withReplicaSet } from './with-mongodb.js';

const createCase =
  (module: string): Measure =>
  ({ ms }) =>
    withReplicaSet((url) => runInChild('mongodb/mongodb.work', measureOneKey, { module, url, ms }));

export const mongodbUncontended: Benchmark = {
  name: 'MongoDB replica set of one member, one process, one key, uncontended',
  settings: 'journaled majority writes in both cases',
  cases: {
    'bare insertOne + deleteOne': createCase('mongodb/document'),
    [NESTJS_LOCKED]: createCase(`mongodb/${NESTJS_LOCKED}`),
  },
};
