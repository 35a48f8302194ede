import { format, stripVTControlCharacters } from 'node:util';

const CONSOLE_METHODS = ['debug', 'dir', 'error', 'info', 'log', 'table', 'trace', 'warn'];
const ADVICE =
  'The spec printed unexpected output. Fix its cause, or allow it with allowWarnings() from test/support/allow-warnings.ts.';

const ALWAYS_ALLOWED = [
  /^ExperimentalWarning /,
  // The same text goes to the NestJS logger, where a spec must expect it. The warnings about a result do not.
  /^NESTJS_LOCKED_MODULE (?!The Observable of |The lock on .* does not cover )/,
  // Whether a request falls into the pause after a restart depends on timing.
  /^NESTJS_LOCKED_REDIS .*Redis has restarted or failed over/,
  // A stalled machine can cause these in any spec that uses a server, a job or a leader election.
  /^NESTJS_LOCKED_JOB .* lost its lock, because the event loop was blocked/,
  /^NESTJS_LOCKED_REDIS .*The Redis clock differs/,
  /^NESTJS_LOCKED_SQL PostgreSQL notifications do not arrive/,
  /^NESTJS_LOCKED_STORE .* (will keep retrying|could not watch a key)/,
];

// Node prints process warnings in a listener of its own.
process.removeAllListeners('warning');

/**
 * Collects what one spec file would print: process warnings, the console, and stdout and stderr, to which the NestJS logger
 * writes. Jest gives each file its own `process` and `console`, so what a file leaves running cannot fail a later file.
 */
export class OutputGuard {
  #messages = new Set();
  #allowed = [...ALWAYS_ALLOWED];
  #isActive = true;

  constructor(global, console) {
    global.allowedWarnings = this.#allowed;
    for (const method of CONSOLE_METHODS) console[method] = (...args) => this.#record(format(...args));
    for (const name of ['stdout', 'stderr']) {
      const stream = Object.create(process[name], {
        write: { value: this.#write, writable: true, configurable: true },
      });
      Object.defineProperty(global.process, name, { value: stream, configurable: true });
    }
    global.process.emitWarning = (...args) => void (this.#isActive && process.emitWarning(...args));
    // Also receives the warnings of Node itself, such as those about deprecations and leaked listeners.
    process.on('warning', this.#onWarning);
  }

  /** Stops collecting, and returns an error that lists the output that was not allowed, if there was any. */
  async finish() {
    this.#isActive = false;
    // Node delivers a warning on the next tick.
    await new Promise((resolve) => process.nextTick(resolve));
    process.off('warning', this.#onWarning);
    const unexpected = [...this.#messages].filter(
      (text) => !this.#allowed.some((pattern) => text.search(pattern) >= 0),
    );
    return unexpected.length === 0 ? undefined : new Error([ADVICE, ...unexpected].join('\n\n'));
  }

  #onWarning = ({ code, name, message }) => this.#record(`${code ?? name} ${message}`);

  #write = (chunk, ...rest) => {
    this.#record(String(chunk));
    if (typeof rest.at(-1) === 'function') process.nextTick(rest.at(-1));
    return true;
  };

  #record(text) {
    // Jest would take a stack frame for the end of the error's message.
    this.#messages.add(
      stripVTControlCharacters(text)
        .replaceAll(/\n\s+at .*/g, '')
        .trim(),
    );
  }
}
