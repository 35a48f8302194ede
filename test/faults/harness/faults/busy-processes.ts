import { spawn } from 'node:child_process';
import { once } from 'node:events';

/** The busy processes exit after this time, in case the harness fails to kill them. */
const MAX_LIFETIME_MS = 20_000;

/**
 * Starts processes that spin on the CPU. The returned function kills them and resolves with the number that were still
 * running.
 */
export function startBusyProcesses(count: number): () => Promise<number> {
  const code = `for (const end = Date.now() + ${MAX_LIFETIME_MS}; Date.now() < end;);`;
  const children = Array.from({ length: count }, () => spawn(process.execPath, ['-e', code], { stdio: 'ignore' }));
  return async () => {
    const busy = children.filter(({ exitCode, pid }) => exitCode === null && pid !== undefined).length;
    await Promise.all(
      children.map(async (child) => {
        const ended = once(child, 'exit');
        child.kill('SIGKILL');
        await ended;
      }),
    );
    return busy;
  };
}
