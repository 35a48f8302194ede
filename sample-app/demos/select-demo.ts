import { createCacheDemo } from './cache/cache.demo.js';
import { createIncidentDemo } from './incident/incident.demo.js';
import { createJobsDemo } from './jobs/jobs.demo.js';
import { createLimitDemo } from './limit/limit.demo.js';
import { createSaleDemo } from './flash-sale/sale.demo.js';
import type { Demo } from './harness/demo.js';
import { createSyncDemo } from './sync/sync.demo.js';
import { createTransferDemo } from './transfer/transfer.demo.js';

interface DemoEntry {
  /** The summary in `npm start -- --help`. */
  readonly summary: string;
  /** Parses the command line, from which the demo's name has been removed. */
  readonly create: (argv: readonly string[]) => Demo;
}

/** The demos of `npm start -- <name>`. When you add an option to a demo, add it to `scripts/start.ts` too. */
const DEMOS: ReadonlyMap<string, DemoEntry> = new Map([
  ['cache', { summary: 'cache stampede protection', create: createCacheDemo }],
  ['jobs', { summary: 'a cron job that runs once per tick on four instances', create: createJobsDemo }],
  ['transfer', { summary: 'money transfers with two keys and a transaction', create: createTransferDemo }],
  ['sync', { summary: 'a read-write lock on a catalog', create: createSyncDemo }],
  ['limit', { summary: 'a semaphore for an API with a concurrency limit', create: createLimitDemo }],
  ['incident', { summary: 'finding and revoking a lock whose holder hangs', create: createIncidentDemo }],
]);

/** Parses the command line and returns the demo that the first argument names. The default is the flash sale. */
export function selectDemo(argv: readonly string[]): Demo {
  const entry = DEMOS.get(argv[2] ?? '');
  return entry ? entry.create(argv.toSpliced(2, 1)) : createSaleDemo(argv, formatUsage());
}

function formatUsage(): string {
  const width = Math.max(...[...DEMOS.keys()].map((name) => name.length)) + ' [options]'.length;
  const lines = [...DEMOS].map(
    ([name, { summary }]) => `npm start -- ${`${name} [options]`.padEnd(width)}   ${summary}`,
  );
  const first = `${'[options]'.padEnd(width)}   the flash sale, described below`;
  return [first, ...lines, `npm start -- ${'<name> --help'.padEnd(width)}   the options of a demo`].join('\n       ');
}
