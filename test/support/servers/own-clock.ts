import { writeFileSync } from 'node:fs';
import { provide } from './programs.js';

const TRIPLETS: Partial<Record<NodeJS.Architecture, string>> = { x64: 'x86_64-linux-gnu', arm64: 'aarch64-linux-gnu' };
const FOLDER = TRIPLETS[process.arch] ?? process.arch;
const LIBRARY = `/usr/lib/${FOLDER}/faketime/libfaketime.so.1`;
/** Debian's redis-server brings an allocator that must find the C library behind the one that is put before it. */
const C_LIBRARY = `/lib/${FOLDER}/libc.so.6`;

/** How soon a clock shows what was set. */
type Reading =
  /** At once: it is looked up whenever the time is asked for, which threads of one process must not do side by side. */
  | 'at once'
  /** Within two seconds, for all threads of a process at the same time. */
  | 'each second';

/** The wall clock of processes that are started with its environment. Their monotonic time is left alone. */
export class OwnClock {
  private constructor(
    private readonly file: string,
    private readonly reading: Reading,
  ) {
    this.set(0);
  }

  /** @param file of its own, which says how far the clock differs */
  static async make(file: string, reading: Reading = 'at once'): Promise<OwnClock> {
    const found = await provide({ program: 'faketime', packages: ['faketime'], files: [LIBRARY] }, process.env);
    if (!found) throw new Error('This test sets clocks: it needs libfaketime (Debian: apt-get install faketime).');
    return new OwnClock(file, reading);
  }

  get environment(): NodeJS.ProcessEnv {
    return {
      LD_PRELOAD: `${LIBRARY} ${C_LIBRARY}`,
      FAKETIME_TIMESTAMP_FILE: this.file,
      // Otherwise, one thread would see the machine's own time now and then, while another one is reading the file.
      ...(this.reading === 'at once' ? { FAKETIME_NO_CACHE: '1' } : { FAKETIME_CACHE_DURATION: '1' }),
      FAKETIME_DONT_FAKE_MONOTONIC: '1',
    };
  }

  /** From now on it differs so much from the machine's. */
  set(hours: number): void {
    writeFileSync(this.file, hours < 0 ? `-${-hours}h\n` : `+${hours}h\n`);
  }
}
