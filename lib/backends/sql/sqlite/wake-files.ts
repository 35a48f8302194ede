import { type FSWatcher, constants, closeSync, mkdirSync, openSync, watch, writeSync } from 'node:fs';
import { join } from 'node:path';
import { type ClockTimer, systemClock } from '../../../core/time/clock.js';
import type { Listener } from '../table/lock-table.js';
import { keyHash, WakeRegistry } from '../waiting/wake-registry.js';

/** How long the watcher stays open after the last waiter leaves. A contended key usually has a new waiter soon. */
const LINGER_MS = 500;
const TOUCH_BYTE = Buffer.from('.');

/**
 * Sends wake-up notifications between processes through the file system. A release writes to a file in a folder next to
 * the lock file, and waiting processes watch that folder. The file name is a hash of the key, so waiters for most other
 * keys are not woken.
 */
export class WakeFiles {
  readonly #wakes = new WakeRegistry();
  #watcher: FSWatcher | undefined;
  #lingerTimer: ClockTimer | undefined;

  constructor(private readonly folder: string) {}

  notify(key: string): void {
    const file = join(this.folder, getBucketName(key));

    try {
      touch(file);
    } catch {
      try {
        mkdirSync(this.folder, { recursive: true });
        touch(file);
      } catch {
        // Notifications are best effort, because waiters also poll.
      }
    }
  }

  listen(key: string, wake: () => void): Listener {
    const remove = this.#wakes.add(getBucketName(key), wake);
    const isListening = this.#ensureWatching();
    return {
      isListening,
      close: () => {
        remove();
        if (this.#wakes.isEmpty) this.#scheduleStop();
      },
    };
  }

  /** Stops watching and wakes all waiters. */
  close(): void {
    this.#stop();
    this.#wakes.wakeAll();
  }

  #ensureWatching(): boolean {
    this.#lingerTimer?.cancel();
    this.#watcher ??= this.#createWatcher();
    return this.#watcher !== undefined;
  }

  #createWatcher(): FSWatcher | undefined {
    try {
      mkdirSync(this.folder, { recursive: true });
      const watcher = watch(this.folder, { persistent: false }, (_event, name) => {
        if (name !== null && isBucketName(name)) this.#wakes.wake(name);
        // Any other event means that the folder itself was renamed or removed, so the watcher no longer works.
        else this.close();
      });
      watcher.on('error', () => {
        this.close();
      });
      return watcher;
    } catch {
      // The system's watcher limit is reached, or the file system does not support watching. Waiters poll more often
      // instead.
      return undefined;
    }
  }

  #scheduleStop(): void {
    this.#lingerTimer?.cancel();
    this.#lingerTimer = systemClock.setTimer(() => {
      this.#stop();
    }, LINGER_MS);
  }

  #stop(): void {
    this.#lingerTimer?.cancel();
    this.#watcher?.close();
    this.#watcher = undefined;
  }
}

function touch(file: string): void {
  // Overwrite one byte instead of creating a new file. This causes a single watch event, and works on a full disk.
  const fd = openSync(file, constants.O_WRONLY | constants.O_CREAT, 0o666);

  try {
    writeSync(fd, TOUCH_BYTE, 0, 1, 0);
  } finally {
    closeSync(fd);
  }
}

/** Maps a key to one of 256 file names. */
function getBucketName(key: string): string {
  return keyHash(key).slice(-2);
}

function isBucketName(name: string): boolean {
  return /^[0-9a-f]{2}$/.test(name);
}
