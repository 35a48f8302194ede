import { type ClientSettings, LockProcess } from './lock-process.js';

type Settings = Omit<ClientSettings, 'url'>;

interface Member {
  readonly settings: string;
  readonly process: LockProcess;
  isBorrowed: boolean;
}

/**
 * A pool of client processes for one server. Tests reuse them, because starting a process takes longer than most tests.
 */
export class LockProcessPool {
  readonly #members: Member[] = [];

  constructor(private readonly url: string) {}

  /**
   * Returns one process per settings object, in the same order. Reuses idle processes, and starts new ones as needed.
   */
  async borrow(...requested: readonly Settings[]): Promise<LockProcess[]> {
    const borrowed = requested.map((entry) => {
      const settings = JSON.stringify(entry);
      const member = this.#members.find((other) => !other.isBorrowed && other.settings === settings);
      if (member) member.isBorrowed = true;
      return member?.process;
    });
    const missing = requested.filter((_, i) => borrowed[i] === undefined);
    const started = await LockProcess.start(...missing.map((entry) => ({ ...entry, url: this.url })));
    for (const [i, process] of started.entries()) {
      this.#members.push({ settings: JSON.stringify(missing[i]), process, isBorrowed: true });
    }
    return borrowed.map((process) => process ?? started.shift()!);
  }

  /** Releases the locks of all borrowed processes, and returns the processes to the pool. */
  async returnAll(): Promise<void> {
    const borrowed = this.#members.filter(({ isBorrowed }) => isBorrowed);
    await Promise.all(borrowed.map(({ process }) => process.releaseAll()));
    for (const member of borrowed) member.isBorrowed = false;
  }

  async stop(): Promise<void> {
    await Promise.all(this.#members.map(({ process }) => process.stop()));
  }
}
