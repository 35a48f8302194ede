import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { cp, mkdtemp, rm } from 'node:fs/promises';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { IN_MEMORY } from '../../../support/servers/in-memory.js';
import { CPU_WATCHER } from '../history/event.js';

const ENTRY = 'dist/harness/test/faults/harness/workload/cpu-watcher.entry.js';

interface Watcher {
  readonly child: ChildProcess;
  readonly ended: Promise<unknown>;
}

/**
 * Pins an idle process to each CPU to record when that CPU is unavailable, for example because the host of a virtual
 * machine took it. A worker cannot detect this itself: the lost time looks like its own CPU work. Without `taskset`, no
 * watchers run.
 */
export class CpuWatchers {
  private constructor(
    private readonly folder: string,
    private readonly watchers: readonly Watcher[],
  ) {}

  static async start(): Promise<CpuWatchers> {
    const folder = await mkdtemp(join(IN_MEMORY, 'nestjs-locked-cpu-watchers-'));
    const watchers = Array.from({ length: availableParallelism() }, (_, n) => {
      const name = `${CPU_WATCHER} ${n}`;
      const node = [process.execPath, ENTRY, join(folder, `cpu-watcher-${n}.jsonl`), name];
      const child = spawn('taskset', ['-c', String(n), ...node], {
        stdio: ['ignore', 'ignore', 'ignore', 'ipc'],
        env: { ...process.env, NODE_OPTIONS: '' },
      });
      return { child, ended: once(child, 'close').catch(() => undefined) };
    });
    return new CpuWatchers(folder, watchers);
  }

  /** Copies the events recorded so far into the history folder of a run. */
  async copyHistoryTo(history: string): Promise<void> {
    await cp(this.folder, history, { recursive: true });
  }

  async stop(): Promise<void> {
    for (const { child } of this.watchers) child.kill('SIGKILL');
    await Promise.all(this.watchers.map(({ ended }) => ended));
    await rm(this.folder, { recursive: true, force: true });
  }
}
