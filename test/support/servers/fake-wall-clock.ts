import { writeFileSync } from 'node:fs';
import { LIBC, LIBFAKETIME, PROGRAMS } from './debian-programs.mjs';
import { findOrInstall } from './programs.js';

/** How soon a process sees a change of the clock offset. */
type RefreshMode =
  /** Immediately. Every clock read loads the offset file, which is not safe for concurrent threads. */
  | 'at once'
  /** Within two seconds, and at the same time for all threads of a process. */
  | 'each second';

/** Fakes the wall clock of the processes that are started with `environment`. Their monotonic clock is not affected. */
export class FakeWallClock {
  private constructor(
    private readonly file: string,
    private readonly refreshMode: RefreshMode,
  ) {
    this.set(0);
  }

  /** @param file a dedicated file in which the clock stores its offset */
  static async create(file: string, refreshMode: RefreshMode = 'at once'): Promise<FakeWallClock> {
    const found = await findOrInstall(PROGRAMS.faketime, process.env);
    if (!found) throw new Error('This test needs libfaketime to change clocks (Debian: apt-get install faketime).');
    return new FakeWallClock(file, refreshMode);
  }

  get environment(): NodeJS.ProcessEnv {
    return {
      // The allocator of Debian's redis-server must find the C library after the preloaded libfaketime.
      LD_PRELOAD: `${LIBFAKETIME} ${LIBC}`,
      FAKETIME_TIMESTAMP_FILE: this.file,
      // Threaded processes need the cache. Without it, a thread sometimes sees the real time while another reads the
      // file.
      ...(this.refreshMode === 'at once' ? { FAKETIME_NO_CACHE: '1' } : { FAKETIME_CACHE_DURATION: '1' }),
      FAKETIME_DONT_FAKE_MONOTONIC: '1',
    };
  }

  /** Sets the offset from the machine's clock. */
  set(hours: number): void {
    writeFileSync(this.file, hours < 0 ? `-${-hours}h\n` : `+${hours}h\n`);
  }
}
