import { CatalogModule } from '../../app/catalog/catalog.module.js';
import { openOffice } from '../harness/office.js';
import { TITLES, type Way } from '../harness/report.js';
import { showRequests, warmUp } from '../harness/requests.js';
import { pathOf, withWebPrograms } from '../harness/web-program.js';
import { Readers } from './readers.js';
import { Rebuilds } from './rebuilds.js';
import type { SyncRun } from './report.js';

/** Reads a catalog so many times while it is being rebuilt. */
export async function sync(reads: number): Promise<SyncRun[]> {
  const office = await openOffice(CatalogModule);
  await office.close();
  return await withWebPrograms('catalog', { LOCK_LEASE: '10s' }, async (urls) => [
    await readAndRebuild(urls, reads, 'unlocked'),
    await readAndRebuild(urls, reads, 'locked'),
  ]);
}

async function readAndRebuild(urls: readonly string[], reads: number, way: Way): Promise<SyncRun> {
  const path = pathOf(way, '/catalog');
  const rebuilds = new Rebuilds(urls.map((url) => url + path));
  // Nobody reads an empty catalog.
  await rebuilds.next();
  await warmUp(urls, path, 200);
  const readers = new Readers();
  const reading = showRequests(
    `${TITLES[way].padEnd(16)} {bar} read {value} · torn {torn} · rebuilt {rebuilt} times`,
    {
      urls,
      amount: reads,
      connections: 100,
      request: { method: 'GET', path },
      onAnswer: (status, body) => {
        readers.hear(status, body);
      },
    },
    () => ({ torn: readers.torn, rebuilt: rebuilds.done }),
  );
  const timing = await rebuilds.during(reading);
  const { served, torn, atOnce } = readers;
  const errors = reads - served + rebuilds.failed;
  return { way, reads, torn, readersAtOnce: atOnce, rebuilds: rebuilds.meanwhile, errors, ...timing };
}
