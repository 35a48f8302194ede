import { closeSync, openSync } from 'node:fs';
import { isatty } from 'node:tty';
import { CliError } from '../errors.js';
import { getSignalExitCode } from '../exit-codes.js';

/** The signals that end a process, except those that report a fault or drive a profiler. */
const INTERRUPTS = [
  ...(['SIGINT', 'SIGTERM', 'SIGHUP', 'SIGQUIT', 'SIGALRM', 'SIGUSR1', 'SIGUSR2'] as const),
  ...(['SIGABRT', 'SIGXCPU', 'SIGVTALRM', 'SIGIO', 'SIGPWR', 'SIGSTKFLT'] as const),
];

/**
 * Handles the signals of `nestjs-locked run` for the rest of the life of the process, so that none of them ends it
 * while it holds the lock. Before the command starts, a signal cancels the wait for the key. Afterwards, it is passed
 * on.
 */
export class SignalRelay {
  readonly #controller = new AbortController();
  #forward: ((signal: NodeJS.Signals) => void) | undefined;

  constructor() {
    // Node resets ignored signals at startup, so `nohup` can only be recognised by its redirections. Under `nohup`, the
    // SIGHUP of a closed terminal is ignored.
    const outlivesTerminal = hasTerminal() && !isatty(1) && !isatty(2);

    for (const signal of INTERRUPTS) {
      process.on(signal, () => {
        if (signal === 'SIGHUP' && outlivesTerminal && !hasTerminal()) return;
        if (this.#forward) this.#forward(signal);
        else this.#controller.abort(signal);
      });
    }

    process.once('SIGINT', () => process.once('exit', endBySigint));
    // The terminal reports a new window size only to its foreground process group.
    process.on('SIGWINCH', () => this.#forward?.('SIGWINCH'));
    // Ctrl+Z would suspend the renewals, but not the command, which is in another session.
    process.on('SIGTSTP', () => undefined);
  }

  /** Aborts when a signal arrives before the command has started. */
  get interrupted(): AbortSignal {
    return this.#controller.signal;
  }

  /** @throws CliError with the signal's exit code if {@link interrupted} has aborted */
  assertNotInterrupted(): void {
    if (!this.interrupted.aborted) return;
    const signal = this.interrupted.reason as NodeJS.Signals;
    throw new CliError(`The command did not run, because ${signal} was received.`, getSignalExitCode(signal));
  }

  forwardTo(forward: (signal: NodeJS.Signals) => void): void {
    this.#forward = forward;
  }
}

/** After Ctrl+C, Bash only stops a script if SIGINT has ended its current command. The exit code 130 is not enough. */
function endBySigint(exitCode: number): void {
  if (exitCode === getSignalExitCode('SIGINT')) process.removeAllListeners('SIGINT').kill(process.pid, 'SIGINT');
}

/** Whether this process has a controlling terminal that has not hung up. */
function hasTerminal(): boolean {
  try {
    closeSync(openSync('/dev/tty', 'r'));
    return true;
  } catch {
    return false;
  }
}
