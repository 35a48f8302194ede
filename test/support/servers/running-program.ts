import { type ChildProcess, spawn, type ChildProcessWithoutNullStreams as Child } from 'node:child_process';
import { signalTree } from '../processes/signal-tree.js';

/** A running child process, together with its own children. */
export interface RunningProgram {
  /** Resolves when the process exits, for any reason. */
  readonly exited: Promise<unknown>;
  onLog(listener: (text: string) => void): void;
  signal(signal: 'SIGSTOP' | 'SIGCONT'): void;
  /** Kills the process with SIGKILL, and resolves when it has exited. Safe to call twice. */
  kill(): Promise<void>;
  /** Sends the signal that asks the process for an orderly shutdown, and resolves when it has exited. */
  shutDown(signal: 'SIGTERM' | 'SIGINT'): Promise<void>;
}

export interface Account {
  readonly uid: number;
  readonly gid: number;
}

/** Where a program runs, and as which user. The default is the current user. */
export interface SpawnOptions {
  readonly folder: string;
  readonly account?: Account | undefined;
  /** Variables to add to the environment of this process. */
  readonly environment?: NodeJS.ProcessEnv | undefined;
}

/**
 * Starts a program, and waits until its output matches `ready`.
 * @throws Error with the program's output, if it exits before it is ready
 */
export async function runProgram(
  program: string,
  args: readonly string[],
  options: SpawnOptions,
  ready: RegExp,
): Promise<RunningProgram> {
  const child = launch(program, args, options);
  const ended = new Promise((resolve) => child.once('close', resolve));
  const output = await collectOutput(child, ready);
  if (!ready.test(output)) throw new Error(`${program} exited before it was ready. Output:\n${output}`);
  return {
    exited: ended,
    onLog: (listener) => void child.stderr.on('data', listener),
    signal: (signal) => signalTree(child, signal),
    kill: async () => {
      signalTree(child, 'SIGKILL');
      await ended;
    },
    shutDown: async (signal) => {
      child.kill(signal);
      await ended;
    },
  };
}

/**
 * Runs a program, and waits for it to exit.
 * @throws Error with the program's output, if it fails
 */
export async function runToEnd(
  program: string,
  args: readonly string[],
  options: SpawnOptions,
  input?: string,
): Promise<void> {
  const child = launch(program, args, options, input);
  const output = await collectOutput(child);
  if (child.exitCode !== 0) throw new Error(`${program} failed. Output:\n${output}`);
}

function launch(program: string, args: readonly string[], options: SpawnOptions, input = ''): Child {
  const { folder, account, environment } = options;
  const env = { ...process.env, ...environment };
  const child = spawn(program, args, { cwd: folder, stdio: 'pipe', env, ...account });
  killOnParentExit(child, folder);
  // The program may exit without reading its input. Its own output then explains why.
  child.stdin.on('error', () => undefined).end(input);
  return child;
}

/** Collects the program's output until it is ready or has exited. */
function collectOutput(child: Child, ready?: RegExp): Promise<string> {
  return new Promise((resolve) => {
    let output = '';
    const done = (): void => {
      for (const stream of [child.stdout, child.stderr]) stream.off('data', onData).resume();
      resolve(output);
    };
    const onData = (chunk: string): void => {
      output += chunk;
      if (ready?.test(output)) done();
    };
    for (const stream of [child.stdout, child.stderr]) stream.setEncoding('utf8').on('data', onData);
    child.once('error', ({ message }) => (output += message)).once('close', done);
  });
}

/** Like `signalTree`, this stops the process first, so that it cannot start more children. */
const WATCHDOG_SCRIPT = 'read _; kill -STOP "$0"; kill -9 "$0" $(cat "/proc/$0/task/$0/children"); rm -rf "$1"';

/**
 * Kills the program and removes its folder when this process exits, even after a kill. A watchdog shell detects the
 * exit when its stdin pipe closes.
 */
export function killOnParentExit(child: ChildProcess, folder: string): void {
  const watchdog = spawn('/bin/sh', ['-c', WATCHDOG_SCRIPT, String(child.pid), folder], {
    stdio: ['pipe', 'ignore', 'ignore'],
  });
  watchdog.unref();
  child.once('close', () => watchdog.kill('SIGKILL'));
}
