import { cacheShow } from './cache/cache.show.js';
import { jobsShow } from './jobs/jobs.show.js';
import { limitShow } from './limit/limit.show.js';
import { saleShow } from './flash-sale/sale.show.js';
import type { Show } from './harness/show.js';
import { syncShow } from './sync/sync.show.js';
import { transferShow } from './transfer/transfer.show.js';

interface Entry {
  /** For `npm start -- --help`. */
  readonly about: string;
  /** Reads the command line without the name of the show. */
  readonly read: (argv: readonly string[]) => Show;
}

/** What `npm start -- <name>` shows. The options of all of them are in `scripts/start.mjs`, too. */
const SHOWS: ReadonlyMap<string, Entry> = new Map([
  ['cache', { about: 'a cached value that expires while many ask for it', read: cacheShow }],
  ['jobs', { about: 'a scheduled job on four instances', read: jobsShow }],
  ['transfer', { about: 'money between accounts, by two instances', read: transferShow }],
  ['sync', { about: 'a catalog that is read while it is rebuilt', read: syncShow }],
  ['limit', { about: 'a partner who answers five requests at once', read: limitShow }],
]);

/** The show that is named first; without a name it is the flash sale. */
export function readShow(argv: readonly string[]): Show {
  const named = SHOWS.get(argv[2] ?? '');
  return named ? named.read(argv.toSpliced(2, 1)) : saleShow(argv, usage());
}

function usage(): string {
  const width = Math.max(...[...SHOWS.keys()].map((name) => name.length)) + ' [options]'.length;
  const lines = [...SHOWS].map(([name, { about }]) => `npm start -- ${`${name} [options]`.padEnd(width)}   ${about}`);
  const first = `${'[options]'.padEnd(width)}   a flash sale, see below`;
  return [first, ...lines, 'npm start -- <name> --help says more'].join('\n       ');
}
