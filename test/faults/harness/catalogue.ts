import { FAULTS } from './faults/index.js';
import { STORES } from './stores/index.js';

/** Columns of the matrix. */
export const COLUMNS = [...new Set(['memory', ...STORES.map(({ name }) => name)])];

/** A row of the matrix, or a part of one, that specs of their own show. */
export interface Elsewhere {
  readonly id: string;
  /** Where the laboratory has no such fault. */
  readonly what?: string;
  /** By column. */
  readonly specs: Readonly<Record<string, string>>;
}

const onAll = (spec: string): Record<string, string> => Object.fromEntries(COLUMNS.map((name) => [name, spec]));
const inMemory = (id: string, spec: string): Elsewhere => ({ id, specs: { memory: `test/unit/core/${spec}.spec.ts` } });
const onWire = (spec: string): Record<string, string> => {
  const withWire = STORES.filter(({ hasWire }) => hasWire).map(({ name }) => name);
  return Object.fromEntries(withWire.map((name) => [name, spec]));
};

export const ELSEWHERE: readonly Elsewhere[] = [
  inMemory('F02', 'lease-end'),
  inMemory('F03', 'lease-end'),
  inMemory('F05', 'unknown-outcome'),
  inMemory('F06', 'lease-end'),
  inMemory('F07', 'waiting'),
  inMemory('F08', 'clocks'),
  { id: 'F09', what: 'the machine is suspended', specs: onAll('test/unit/core/clocks.spec.ts') },
  inMemory('F10', 'close'),
  {
    id: 'F12',
    what: 'threads and forks of one process contend',
    specs: { sqlite: 'test/faults/threads.spec.ts' },
  },
  inMemory('F13', 're-entry'),
  inMemory('F21', 'unknown-outcome'),
  inMemory('F22', 'unknown-outcome'),
  inMemory('F23', 'unknown-outcome'),
  { id: 'F24', what: 'the reply to a release is lost', specs: onWire('test/faults/lost-replies.spec.ts') },
  inMemory('F25', 'lease-end'),
  {
    id: 'F43',
    what: 'failover to a lagging replica',
    specs: { redis: 'test/faults/redis/redis-lagging-replica.spec.ts' },
  },
  { id: 'F48', what: 'the disk is full', specs: { sqlite: 'test/faults/sqlite/sqlite-full.spec.ts' } },
  {
    id: 'F50',
    what: 'the server is configured to evict keys',
    specs: { redis: 'test/integration/backends/redis/redis-check-up.spec.ts' },
  },
  { id: 'F52', specs: { sqlite: 'test/faults/sqlite/sqlite-busy.spec.ts' } },
  {
    id: 'F60',
    what: 'thousands of waiters on one key give up',
    specs: {
      memory: 'test/unit/core/waiting.spec.ts',
      redis: 'test/faults/redis/redis-dead-waiters.spec.ts',
      zookeeper: 'test/faults/zookeeper/zookeeper-crowd.spec.ts',
    },
  },
  {
    id: 'F61',
    what: 'thousands of keys are locked in sequence',
    specs: onAll('test/faults/security/leaks.spec.ts'),
  },
  {
    id: 'F62',
    what: 'a process exceeds its limit of held keys',
    specs: { memory: 'test/integration/security/quotas.spec.ts' },
  },
  { id: 'F63', what: 'hostile keys', specs: onAll('test/integration/security/hostile-keys.spec.ts') },
  { id: 'F64', what: 'hostile options', specs: onAll('test/integration/security/hostile-options.spec.ts') },
  inMemory('F65', 'hand-over'),
  { id: 'F66', what: 'HTTP clients disconnect', specs: { memory: 'test/integration/nest/http.spec.ts' } },
];

/** Every row of the matrix, with what is wrong. */
export function rows(): { id: string; what: string }[] {
  const known = new Map<string, string>();
  for (const { id, what } of [...FAULTS, ...ELSEWHERE]) if (what) known.set(id, what);
  return [...known].map(([id, what]) => ({ id, what })).sort((a, b) => a.id.localeCompare(b.id));
}
