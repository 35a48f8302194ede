import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { quote } from '../../core/util/record-text.js';
import { exponentialDelay } from '../../core/time/retry.js';
import { CliError } from '../errors.js';
import { EXIT, getSignalExitCode } from '../exit-codes.js';
import { findOtherGroups } from './session-groups.js';
import { hasOnlyZombies } from './zombies.js';

const FIRST_POLL_MS = 5;
const MAX_POLL_MS = 250;

/**
 * A command and all the processes that it starts, unless they leave its process group. On Linux, the other groups of the
 * command's session count as part of its group.
 *
 * Node can only create a process group together with a new session. The command can still read and write an inherited
 * terminal, but it cannot open /dev/tty, and it receives Ctrl+C only through {@link signal}.
 */
export class ProcessGroup {
  /** Resolves with the command's exit code when no process of the group is left. Rejects if it cannot be started. */
  readonly exited: Promise<number>;
  /** Cleared when the group is gone, because the system may then reuse the number. */
  #id: number | undefined;
  #isKilled = false;

  constructor(program: string, args: readonly string[], env: NodeJS.ProcessEnv) {
    this.exited = this.#run(program, args, env);
  }

  /** Sends a signal to every process of the group. */
  signal(signal: NodeJS.Signals): void {
    if (this.#id === undefined) return;
    this.#isKilled ||= signal === 'SIGKILL';
    // The command's own group comes first, so that no process can leave it after the scan and escape SIGKILL.
    const errors = [send(this.#id, signal), ...findOtherGroups(this.#id).map((group) => send(group, signal))];

    if (errors.includes('EPERM')) {
      process.emitWarning(`${signal} could not be sent to the command, because it runs as another user.`);
    }
  }

  async #run(program: string, args: readonly string[], env: NodeJS.ProcessEnv): Promise<number> {
    // If this process crashes, its lease expires, so the command must not outlive it.
    const kill = (): void => this.signal('SIGKILL');
    process.on('exit', kill);

    try {
      const child = spawn(program, args, { env, stdio: 'inherit', detached: true });
      this.#id = child.pid;
      const exitCode = await waitForExit(child);

      for (let poll = 0; await this.#hasMembers(); poll++) {
        await sleep(exponentialDelay(poll, FIRST_POLL_MS, MAX_POLL_MS));
      }

      return exitCode;
    } catch (error) {
      kill();
      throw toStartError(error, program);
    } finally {
      this.#id = undefined;
      process.off('exit', kill);
    }
  }

  async #hasMembers(): Promise<boolean> {
    if (this.#id === undefined) return false;
    if (send(this.#id, 0) !== 'ESRCH' && !(await hasOnlyZombies(this.#id))) return true;
    // The scan runs twice, because a process may start another one and exit during the first scan.
    const groups = new Set([...findOtherGroups(this.#id), ...findOtherGroups(this.#id)]);
    // A group may have been created while SIGKILL was being sent.
    if (this.#isKilled) for (const group of groups) send(group, 'SIGKILL');
    return groups.size > 0;
  }
}

/** @returns the error code: ESRCH if the group is empty, or EPERM if all its processes belong to another user */
function send(groupId: number, signal: NodeJS.Signals | 0): string | undefined {
  try {
    process.kill(-groupId, signal);
    return undefined;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code;
  }
}

async function waitForExit(child: ChildProcess): Promise<number> {
  const [code, signal] = (await once(child, 'exit')) as [number, null] | [null, NodeJS.Signals];
  return signal === null ? code : getSignalExitCode(signal);
}

function toStartError(error: unknown, program: string): unknown {
  const { code, syscall } = error as NodeJS.ErrnoException;
  if (!syscall?.startsWith('spawn')) return error;
  // A whole command line in one argument may contain a password.
  const name = quote(program.replace(/\s.*/s, ' …'));

  if (code !== 'ENOENT') {
    return new CliError(
      `${name} could not be started (${String(code)}). Check that it is executable.`,
      EXIT.notExecutable,
    );
  }

  return new CliError(`The command ${name} was not found. For shell syntax, use: -- sh -c '…'`, EXIT.notFound);
}
