import type { DemoProcess } from './demo-process.js';

/** Calls `work` when all processes are ready. Stops them afterwards, even if `work` fails. */
export async function withProcesses<T>(children: readonly DemoProcess[], work: () => Promise<T>): Promise<T> {
  const kill = (): void => {
    for (const child of children) child.kill();
  };

  // If the runner exits early, kill the processes before its own exit handler removes the folder that they write to.
  process.prependOnceListener('exit', kill);

  try {
    await Promise.all(children.map((child) => child.ready()));
    return await work();
  } finally {
    await Promise.all(children.map((child) => child.stop()));
    process.off('exit', kill);
  }
}
