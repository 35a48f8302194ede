import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { cp, mkdtemp, rm } from 'node:fs/promises';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { IN_MEMORY } from '../../../support/servers/in-memory.js';
import { PROCESSOR } from '../history/event.js';

const ENTRY = 'dist/test/faults/harness/workload/processor.entry.js';

interface Watcher {
  readonly child: ChildProcess;
  readonly ended: Promise<unknown>;
}

/**
 * Has a process on each processor write down when that one was taken away, as hosts do it to virtual machines: nobody
 * else can tell, and whoever ran there seems to have been at work. Nobody watches where systems have no `taskset`.
 */
export class Processors {
  private constructor(
    private readonly folder: string,
    private readonly watchers: readonly Watcher[],
  ) {}

  static async watch(): Promise<Processors> {
    const folder = await mkdtemp(join(IN_MEMORY, 'nestjs-locked-processors-'));
    const watchers = Array.from({ length: availableParallelism() }, (_, n) => {
      const name = `${PROCESSOR} ${n}`;
      const node = [process.execPath, ENTRY, join(folder, `processor-${n}.jsonl`), name];
      const child = spawn('taskset', ['-c', String(n), ...node], {
        stdio: ['ignore', 'ignore', 'ignore', 'ipc'],
        env: { ...process.env, NODE_OPTIONS: '' },
      });
      return { child, ended: once(child, 'close').catch(() => undefined) };
    });
    return new Processors(folder, watchers);
  }

  /** Puts all that was written down so far into the history of a run. */
  async tell(history: string): Promise<void> {
    await cp(this.folder, history, { recursive: true });
  }

  async end(): Promise<void> {
    for (const { child } of this.watchers) child.kill('SIGKILL');
    await Promise.all(this.watchers.map(({ ended }) => ended));
    await rm(this.folder, { recursive: true, force: true });
  }
}
