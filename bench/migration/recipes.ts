import {
  openMurlock,
  openMutex,
  openRedlock,
  openRedlockMutex,
  openSemaphore,
  openSetNx,
  type TryLock,
} from './locks.js';

export type Urls = readonly [string, string, string];

/** A library, and the settings that docs/recipes/migrating.md replaces it with. */
export interface Recipe {
  readonly openOld: (urls: Urls) => TryLock | Promise<TryLock>;
  /** How long a caller of the old library waits in total. */
  readonly waitMs: number;
  readonly prefix: string;
  /** The options that step 2 removes. */
  readonly transition?: { readonly compat?: 'redlock'; readonly foreignRetry?: number };
  readonly isQuorum?: true;
  readonly permits?: number;
}

/** The default of redlock. The other libraries get it too, so that the same load overwhelms them. */
const WAIT_MS = 2000;
const PERMITS = 5;

export const RECIPES = {
  'redlock, defaults': {
    openOld: ([url]) => openRedlock([url], 10),
    waitMs: WAIT_MS,
    prefix: '',
    transition: { compat: 'redlock' },
  },
  'redlock, no retry': {
    openOld: ([url]) => openRedlock([url], 0),
    waitMs: 0,
    prefix: '',
    transition: { compat: 'redlock', foreignRetry: 0 },
  },
  'redlock, 3 servers': {
    openOld: (urls) => openRedlock(urls, 10),
    waitMs: WAIT_MS,
    prefix: '',
    isQuorum: true,
  },
  'redis-semaphore Mutex': {
    openOld: ([url]) => openMutex(url, WAIT_MS),
    waitMs: WAIT_MS,
    prefix: 'mutex:',
    transition: { foreignRetry: 10 },
  },
  'redis-semaphore RedlockMutex': {
    openOld: (urls) => openRedlockMutex(urls, WAIT_MS),
    waitMs: WAIT_MS,
    prefix: 'mutex:',
    isQuorum: true,
  },
  'redis-semaphore Semaphore': {
    openOld: ([url]) => openSemaphore(url, WAIT_MS, PERMITS),
    waitMs: WAIT_MS,
    prefix: 'mutex:',
    transition: { foreignRetry: 10 },
    permits: PERMITS,
  },
  'murlock, 3 growing delays': {
    openOld: ([url]) => openMurlock(url, 3),
    waitMs: 6000,
    prefix: '',
    transition: { foreignRetry: 1000 },
  },
  'murlock, 7 × 300 ms': {
    openOld: ([url]) => openMurlock(url, 7, 300),
    waitMs: 2100,
    prefix: '',
    transition: { foreignRetry: 300 },
  },
  'SET NX, every 100 ms': {
    openOld: ([url]) => openSetNx(url, WAIT_MS, 100),
    waitMs: WAIT_MS,
    prefix: '',
    transition: { foreignRetry: 100 },
  },
  'SET NX, no retry': {
    openOld: ([url]) => openSetNx(url, 0, 0),
    waitMs: 0,
    prefix: '',
  },
} satisfies Record<string, Recipe>;

export type RecipeName = keyof typeof RECIPES;
