import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { resolve } from 'node:path';
import { findOrInstall } from '../servers/programs.js';
import { pollUntil } from '../timing/poll-until.js';

const CLI_PATH = resolve('dist/lib/cli/main.js');

export interface CliResult {
  /** The exit code, or null if a signal ended the process. */
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

/** Runs a program on a pseudo-terminal, and copies its own stdin and stdout to and from that terminal. */
const PTY_SCRIPT = 'import os, pty, sys; sys.exit(os.waitstatus_to_exitcode(pty.spawn(sys.argv[1:])))';

/** Node cannot open a pseudo-terminal or adopt orphans, so those tests start the CLI through Python. */
export async function installPython(): Promise<void> {
  if (!(await findOrInstall({ program: 'python3', packages: ['python3'] }, process.env)))
    throw new Error('This test needs Python 3 (Debian: apt-get install python3).');
}

/** The built CLI in a process of its own. */
export class CliProcess {
  static readonly #started = new Set<CliProcess>();
  stdout = '';
  stderr = '';
  /** Resolves when the process has exited, and every process that shares its output has closed it. */
  readonly result: Promise<CliResult>;
  readonly child: ChildProcessWithoutNullStreams;

  /** @param launcher a program and its arguments, which start the CLI */
  constructor(args: readonly string[], env: NodeJS.ProcessEnv = {}, launcher: readonly string[] = []) {
    const [program = '', ...rest] = [...launcher, process.execPath, CLI_PATH, ...args];
    const unset = { LOCK_URL: undefined, LOCK_NAMESPACE: undefined, NODE_OPTIONS: undefined, FORCE_COLOR: undefined };
    this.child = spawn(program, rest, { env: { ...process.env, ...unset, NO_COLOR: '1', ...env } });
    CliProcess.#started.add(this);
    this.child.stdout.setEncoding('utf8').on('data', (chunk: string) => (this.stdout += chunk));
    this.child.stderr.setEncoding('utf8').on('data', (chunk: string) => (this.stderr += chunk));
    this.result = new Promise((resolve, reject) => {
      this.child.once('error', reject);
      this.child.once('close', (code) => resolve({ code, stdout: this.stdout, stderr: this.stderr }));
    });
  }

  /** Starts the CLI on a terminal. Everything that it prints is in `stdout`. */
  static onTerminal(args: readonly string[], env?: NodeJS.ProcessEnv, launcher: readonly string[] = []): CliProcess {
    return new CliProcess(args, env, ['python3', '-c', PTY_SCRIPT, ...launcher]);
  }

  /** Kills the processes that a failed test has left behind. */
  static killAll(): void {
    for (const { child } of CliProcess.#started) {
      child.kill('SIGKILL');
      for (const stream of [child.stdin, child.stdout, child.stderr]) stream.destroy();
    }
    CliProcess.#started.clear();
  }

  /** Waits until stdout or stderr matches, and returns the first group of the pattern. */
  async untilPrinted(pattern: RegExp): Promise<string> {
    const find = () => pattern.exec(this.stdout + this.stderr);
    await pollUntil(`the CLI prints ${String(pattern)}`, () => Promise.resolve(find() !== null)).catch(
      (cause: unknown) => Promise.reject(new Error(`The CLI printed:\n${this.stdout}${this.stderr}`, { cause })),
    );
    return find()?.[1] ?? '';
  }
}

export function runCli(args: readonly string[], env?: NodeJS.ProcessEnv): Promise<CliResult> {
  return new CliProcess(args, env).result;
}
