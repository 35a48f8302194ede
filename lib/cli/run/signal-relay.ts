import { CliError } from '../errors.js';
import { getSignalExitCode } from '../exit-codes.js';

/** The signals that are sent to end a process. */
const INTERRUPTS = ['SIGINT', 'SIGTERM', 'SIGHUP', 'SIGQUIT', 'SIGALRM', 'SIGUSR1', 'SIGUSR2'] as const;

/**
 * Handles signals for the rest of the life of the process, so that none of them ends it while it holds the lock. Before
 * the command starts, a signal cancels the wait for the key. Afterwards, it is passed on.
 */
export class SignalRelay {
  readonly #controller = new AbortController();
  #forward: ((signal: NodeJS.Signals) => void) | undefined;

  constructor() {
    for (const signal of INTERRUPTS) {
      process.on(signal, () => {
        if (this.#forward) this.#forward(signal);
        else this.#controller.abort(signal);
      });
    }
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
