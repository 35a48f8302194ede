import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { Project } from '../../../support/package/project.js';
import type { DedicatedBackend } from '../../../support/security/dedicated-backends.js';
import { stopAll } from '../../../support/servers/start-together.js';
import { Worker, WORKER_SCRIPT } from './worker.js';

export type Version = 'released' | 'present';

export const DIRECTIONS: readonly (readonly [Version, Version])[] = [
  ['released', 'present'],
  ['present', 'released'],
];

export type FleetBackend = Pick<DedicatedBackend, 'url' | 'queueLength' | 'stop'>;

/** Two processes of the last release and two of the present package, which share one backend as in a rolling deployment. */
export interface Fleet {
  readonly backend: FleetBackend;
  readonly workers: readonly Worker[];
  of(version: Version): readonly [Worker, Worker];
}

/** Runs a backend and a fleet for the tests of the enclosing block. */
export function useFleet(getRelease: () => Project, startBackend: () => Promise<FleetBackend>): Fleet {
  let backend: FleetBackend;
  let pairs: Record<Version, readonly [Worker, Worker]>;
  const workers: Worker[] = [];

  beforeAll(async () => {
    backend = await startBackend();
    // ZooKeeper's equivalent of the default lease is the default session.
    const url = backend.url.replace(/\?session=\w+$/, '');
    const startPair = (version: Version, folder: string): [Worker, Worker] => [
      new Worker(`${version}-1`, join(folder, WORKER_SCRIPT), url),
      new Worker(`${version}-2`, join(folder, WORKER_SCRIPT), url),
    ];
    pairs = { released: startPair('released', getRelease().folder), present: startPair('present', '.') };
    workers.push(...pairs.released, ...pairs.present);

    const modules = await Promise.all(workers.map((worker) => worker.call('start')));
    const releasedPackage = getRelease().packageFolder;
    const packages = [releasedPackage, releasedPackage, '.', '.'];
    expect(modules).toEqual(packages.map((folder) => pathToFileURL(resolve(folder, 'dist/lib/core/index.js')).href));
  }, 300_000);
  afterAll(async () => {
    await stopAll(workers);
    await backend.stop();
  });

  return {
    get backend() {
      return backend;
    },
    workers,
    of: (version) => pairs[version],
  };
}

/** Counts the waiters in the text of a compare-and-swap lock record. */
export function countWaiters(text: string | undefined): number {
  return (JSON.parse(text ?? '{}') as { waiters?: unknown[] }).waiters?.length ?? 0;
}
