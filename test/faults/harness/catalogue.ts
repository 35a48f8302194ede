import { FAULTS } from './faults/index.js';
import { ALL_BACKENDS, BACKENDS } from './backends/index.js';

/** The backend names, which are the columns of the fault matrix. */
export const COLUMNS = [...new Set(['memory', ...ALL_BACKENDS.map(({ name }) => name)])];
/** The backends that the specs of the quick run use. */
const QUICK_RUN_COLUMNS = [...new Set(['memory', ...BACKENDS.map(({ name }) => name)])];

/** Cells of one fault that separate specs cover instead of the harness. */
export interface SeparateSpecs {
  readonly id: string;
  /** Only needed if the harness has no fault with this ID. */
  readonly description?: string;
  /** The path of the spec, by backend name. */
  readonly specs: Readonly<Record<string, string>>;
}

const onAll = (spec: string): Record<string, string> =>
  Object.fromEntries(QUICK_RUN_COLUMNS.map((name) => [name, spec]));
const inMemory = (id: string, spec: string): SeparateSpecs => ({
  id,
  specs: { memory: `test/unit/core/${spec}.spec.ts` },
});
const onProxiedBackends = (spec: string): Record<string, string> => {
  const names = BACKENDS.filter(({ hasProxy }) => hasProxy).map(({ name }) => name);
  return Object.fromEntries(names.map((name) => [name, spec]));
};

export const SEPARATE_SPECS: readonly SeparateSpecs[] = [
  inMemory('F02', 'lease-end'),
  inMemory('F03', 'lease-end'),
  inMemory('F05', 'unknown-outcome'),
  inMemory('F06', 'lease-end'),
  inMemory('F07', 'waiting'),
  inMemory('F08', 'clocks'),
  { id: 'F09', description: 'the machine is suspended', specs: onAll('test/unit/core/clocks.spec.ts') },
  inMemory('F10', 'close'),
  {
    id: 'F12',
    description: 'threads and forks of one process compete for a key',
    specs: { sqlite: 'test/faults/threads.spec.ts' },
  },
  inMemory('F13', 're-entry'),
  inMemory('F21', 'unknown-outcome'),
  inMemory('F22', 'unknown-outcome'),
  inMemory('F23', 'unknown-outcome'),
  {
    id: 'F24',
    description: 'the reply to a release is lost',
    specs: onProxiedBackends('test/faults/lost-replies.spec.ts'),
  },
  inMemory('F25', 'lease-end'),
  {
    id: 'F43',
    description: 'the server fails over to a lagging replica',
    specs: { redis: 'test/faults/redis/redis-lagging-replica.spec.ts' },
  },
  { id: 'F48', description: 'the disk is full', specs: { sqlite: 'test/faults/sqlite/sqlite-full.spec.ts' } },
  {
    id: 'F50',
    description: 'the server is configured to evict keys',
    specs: { redis: 'test/integration/backends/redis/redis-startup-checks.slow.spec.ts' },
  },
  { id: 'F52', specs: { sqlite: 'test/faults/sqlite/sqlite-busy.timing.spec.ts' } },
  {
    id: 'F60',
    description: 'thousands of waiters on one key give up',
    specs: {
      memory: 'test/unit/core/waiting.spec.ts',
      redis: 'test/faults/redis/redis-dead-waiters.timing.spec.ts',
      zookeeper: 'test/faults/zookeeper/zookeeper-crowd.extras.spec.ts',
    },
  },
  {
    id: 'F61',
    description: 'thousands of keys are locked in sequence',
    specs: onAll('test/faults/security/leaks.spec.ts'),
  },
  {
    id: 'F62',
    description: 'a process exceeds its limit of held keys',
    specs: { memory: 'test/integration/security/quotas.slow.spec.ts' },
  },
  {
    id: 'F63',
    description: 'keys contain malicious input',
    specs: onAll('test/integration/security/hostile-keys.slow.spec.ts'),
  },
  {
    id: 'F64',
    description: 'options contain malicious input',
    specs: onAll('test/integration/security/hostile-options.slow.spec.ts'),
  },
  inMemory('F65', 'hand-over'),
  { id: 'F66', description: 'HTTP clients disconnect', specs: { memory: 'test/integration/nest/http.spec.ts' } },
];

/** The ID and description of every fault in the matrix, sorted by ID. */
export function listFaults(): { id: string; description: string }[] {
  const known = new Map<string, string>();
  for (const { id, description } of [...FAULTS, ...SEPARATE_SPECS]) if (description) known.set(id, description);
  return [...known].map(([id, description]) => ({ id, description })).sort((a, b) => a.id.localeCompare(b.id));
}
