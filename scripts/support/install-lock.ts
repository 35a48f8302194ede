import { join } from 'node:path';
import lockfile from 'proper-lockfile';
import { ROOT } from './script.ts';

/** Runs `install` while no other process installs the same folder of `tools/`, and returns its result. */
export async function withInstallLock<Result>(name: string, install: () => Result): Promise<Result> {
  // An installation blocks the event loop, so the lock is not renewed while it runs.
  const release = await lockfile.lock(join(ROOT, 'tools', name), {
    lockfilePath: join(ROOT, `node_modules/.${name}.lock`),
    stale: 600_000,
    retries: { retries: 600, factor: 1 },
  });
  try {
    return install();
  } finally {
    await release();
  }
}
