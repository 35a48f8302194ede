import { spawn } from 'node:child_process';
import { once } from 'node:events';

/** They would end by themselves if nobody ended them. */
const LONGEST_MS = 20_000;

/** Keeps all processors busy; answers how to stop that, which answers how many have been at it until then. */
export function startBusyProcesses(count: number): () => Promise<number> {
  const code = `for (const end = Date.now() + ${LONGEST_MS}; Date.now() < end;);`;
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
