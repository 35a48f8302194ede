import { isDeepStrictEqual } from 'node:util';
import { Logger } from '@nestjs/common';
import type { LockBackend } from '../../core/contract/backend.js';
import { Locker } from '../../core/locker.js';
import type { LockerOptions } from '../../core/locker-options.js';
import type { BackendSource } from './lock.options.js';

/** A store as a LockModule was given it. */
interface NamedStore {
  readonly name: string;
  readonly source: BackendSource;
  readonly options: LockerOptions;
}

const OTHER_OPTIONS =
  'with different options for the same store. A locked method that calls one of another import with the same key would wait ' +
  'for itself.';
const OTHER_MEMORY = 'each time with a store of its own in memory. Locks of one do not keep out those of the other.';

interface Opened extends NamedStore {
  readonly locker: Promise<Locker>;
}

/**
 * The Lockers of one application. LockModule may be imported by several of its modules: where they say the same they get the
 * same locks, so that a method which calls another one with the same key joins its lease.
 */
export class LockerRegistry {
  readonly #opened: Opened[] = [];

  /** All that could be opened. */
  async all(): Promise<Locker[]> {
    const opened = await Promise.allSettled(this.#opened.map(({ locker }) => locker));
    return opened.flatMap((one) => (one.status === 'fulfilled' ? [one.value] : []));
  }

  async open(store: NamedStore, openBackend: (source: unknown) => Promise<LockBackend>): Promise<Locker> {
    const rivals = this.#opened.filter(({ name }) => name === store.name);
    const akin = rivals.filter(({ source }) => source === store.source);
    const same = akin.find(({ options }) => isDeepStrictEqual(options, store.options));
    if (same) return await same.locker;
    const locker = this.#make(store, akin[0], openBackend);
    this.#opened.push({ ...store, locker });
    if (akin.length > 0) warn(OTHER_OPTIONS);
    else if (await this.#areApart(await locker, rivals)) warn(OTHER_MEMORY);
    return await locker;
  }

  async #make(
    { name, source, options }: NamedStore,
    akin: Opened | undefined,
    openBackend: (source: unknown) => Promise<LockBackend>,
  ): Promise<Locker> {
    const known = (await akin?.locker)?.backend;
    // A store in memory is the only one that another instance does not know of, and it has nothing to close.
    const backend = known && !known.close ? known : await openBackend(source);
    return new Locker(backend, { ...options, name });
  }

  /** Whether somebody else has locks of the same name that do not keep ours out. */
  async #areApart({ backend }: Locker, rivals: readonly Opened[]): Promise<boolean> {
    if (backend.close) return false;
    const others = await Promise.all(rivals.map(async ({ locker }) => (await locker).backend));
    return others.some((other) => other !== backend && other.name === backend.name);
  }
}

function warn(fault: string): void {
  new Logger('nestjs-locked').warn(
    `LockModule is imported more than once, ${fault} Import it once, in the root module.`,
  );
}
