import type { ChildProcess } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';

/** Far longer than a busy machine needs to stop a process. Stopping can be delayed by a slow disk. */
const STOP_TIMEOUT_MS = 10_000;

/**
 * Sends a signal to a process and its direct children. A signal to the process group is not enough: PostgreSQL serves
 * each connection in a process with its own session. With `SIGSTOP`, returns only when all of them have stopped.
 */
export function signalTree(child: ChildProcess, signal: NodeJS.Signals): void {
  const { pid, exitCode, signalCode } = child;
  // After the process has exited, its pid may belong to another process.
  if (pid === undefined || exitCode !== null || signalCode !== null) return;
  // Stop the parent first, so that it cannot start more children in the meantime.
  stop([pid]);
  const children = readPids(`/proc/${pid}/task/${pid}/children`);
  if (signal === 'SIGSTOP') stop(children);
  else for (const target of [pid, ...children]) send(target, signal);
}

/** Sends SIGSTOP and blocks until it takes effect, because threads keep running until the kernel delivers it. */
function stop(pids: readonly number[]): void {
  for (const pid of pids) send(pid, 'SIGSTOP');
  const deadline = performance.now() + STOP_TIMEOUT_MS;
  while (!pids.every(isStopped)) {
    if (performance.now() > deadline)
      throw new Error(`Processes did not stop within ${STOP_TIMEOUT_MS} ms: ${pids.join(', ')}`);
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1);
  }
}

/** Checks whether all threads of the process are stopped or have exited. */
export function isStopped(pid: number): boolean {
  return readOr(() => readdirSync(`/proc/${pid}/task`), []).every((thread) => {
    const stat = readOr(() => readFileSync(`/proc/${pid}/task/${thread}/stat`, 'utf8'), '');
    // The format is "12 (name) T …", where the name may contain any character.
    return stat === '' || 'TZX'.includes(stat.charAt(stat.lastIndexOf(')') + 2));
  });
}

function readPids(file: string): number[] {
  const ids = readOr(() => readFileSync(file, 'utf8'), '');
  return ids.split(' ').filter(Boolean).map(Number);
}

/** Reads from /proc, and returns the fallback if the process has exited or the system has no /proc (macOS). */
function readOr<T>(read: () => T, fallback: T): T {
  try {
    return read();
  } catch {
    return fallback;
  }
}

/** Sends a signal, and ignores a process that has already exited. */
function send(pid: number, signal: NodeJS.Signals): void {
  try {
    process.kill(pid, signal);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error;
  }
}
