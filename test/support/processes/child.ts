import { type ChildProcess, fork, type ForkOptions, type Serializable } from 'node:child_process';
import { EventEmitter, once } from 'node:events';

export interface ChildOptions extends Pick<ForkOptions, 'env' | 'execArgv' | 'execPath' | 'silent' | 'stdio'> {
  /** Identifies the process in errors. Defaults to the script. */
  readonly name?: string;
}

export interface Exit {
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
}

interface ReceiveOptions<Received> {
  /** Other messages remain for later calls. */
  readonly matches?: (message: Received) => boolean;
  /** What the test waits for, in errors. */
  readonly description?: string;
  readonly timeoutMs?: number;
}

/**
 * A Node process that exchanges messages with a spec. It keeps every message, so a wait may begin after its message has
 * arrived. Jest does not compile the script, which must be JavaScript and loads the built package.
 */
export class Child<Received = unknown, Sent extends Serializable = Serializable> {
  readonly name: string;
  /** Only the script may disconnect. After `disconnect()` on this side, Node never emits the event for `exited`. */
  readonly process: ChildProcess;
  /** Resolves when the process has exited, and all its messages and output have arrived. */
  readonly exited: Promise<Exit>;
  readonly #messages: Received[] = [];
  readonly #unread: Received[] = [];
  readonly #changes = new EventEmitter().setMaxListeners(Infinity);
  #output = '';
  #exit: Exit | undefined;
  /** The first failure to start the process, signal it or write to it. */
  #error: Error | undefined;

  constructor(script: string, args: readonly string[] = [], { name = script, ...options }: ChildOptions = {}) {
    this.name = name;
    // By default, the process would inherit Jest's Node options.
    this.process = fork(script, args, { execArgv: [], ...options });
    this.process.on('error', (error) => (this.#error ??= error));
    this.process.on('message', (message: Received) => {
      this.#messages.push(message);
      this.#unread.push(message);
      this.#changes.emit('change');
    });
    for (const stream of [this.process.stdout, this.process.stderr]) {
      stream?.setEncoding('utf8').on('data', (chunk: string) => {
        this.#output += chunk;
        this.#changes.emit('change');
      });
    }
    this.exited = new Promise((resolve) => {
      this.process.once('close', (code, signal) => {
        this.#exit = { code, signal };
        this.#changes.emit('change');
        resolve(this.#exit);
      });
    });
  }

  get pid(): number {
    if (this.process.pid === undefined) throw this.#createError('has failed to start');
    return this.process.pid;
  }

  /** Also true for a paused process. */
  get isRunning(): boolean {
    return this.process.exitCode === null && this.process.signalCode === null;
  }

  /** All messages so far, including those that `receive()` has returned. */
  get messages(): readonly Received[] {
    return this.#messages;
  }

  /** The stdout and stderr of a `silent` process, which errors also quote. Other processes print to the terminal. */
  get output(): string {
    return this.#output;
  }

  /** @throws Error if the process has exited or disconnected */
  send(message: Sent): void {
    if (!this.process.connected) throw this.#createError(`has disconnected before ${JSON.stringify(message)} was sent`);
    this.process.send(message);
  }

  /** Returns the oldest message that no other call has returned. Rejects if the process exits without sending one. */
  async receive(options: ReceiveOptions<Received> = {}): Promise<Received> {
    const { matches = () => true, description = 'a message', timeoutMs } = options;
    let message: Received | undefined;
    // Finds and removes the message in one step, so that a concurrent call cannot take it too.
    const take = (): boolean => {
      const index = this.#unread.findIndex(matches);
      if (index === -1) return false;
      [message] = this.#unread.splice(index, 1);
      return true;
    };
    await this.until(description, take, timeoutMs);
    return message as Received;
  }

  /** Calls the listener with every message, starting with those that have already arrived. */
  onMessage(listener: (message: Received) => void): void {
    for (const message of this.#messages) listener(message);
    this.process.on('message', listener);
  }

  /** Waits for a condition on `messages` or `output`. Rejects if the process exits first. */
  async until(description: string, isDone: () => boolean, timeoutMs?: number): Promise<void> {
    const signal = timeoutMs === undefined ? undefined : AbortSignal.timeout(timeoutMs);
    while (!isDone()) {
      if (this.#exit) {
        throw this.#createError(`exited with ${this.#exit.signal ?? this.#exit.code} before it sent ${description}`);
      }
      await once(this.#changes, 'change', { signal }).catch(() => {
        throw this.#createError(`did not send ${description} within ${timeoutMs} ms`);
      });
    }
  }

  /** Sends a signal without waiting for its effect. Returns false if the process has exited. */
  kill(signal: NodeJS.Signals): boolean {
    // After a failed start, Node can send the signal to pid 0, which is the whole process group.
    return this.process.pid !== undefined && this.process.kill(signal);
  }

  /** Ends the process and waits for its exit. The process may be paused, or may have exited already. */
  async stop(signal: 'SIGKILL' | 'SIGTERM' = 'SIGKILL'): Promise<void> {
    this.kill(signal);
    // A paused process handles SIGTERM only when it resumes.
    if (signal === 'SIGTERM') this.kill('SIGCONT');
    await this.exited;
  }

  #createError(problem: string): Error {
    const lines = [`Process ${this.name} ${problem}.`, this.#error?.message, this.#output];
    return new Error(lines.filter(Boolean).join('\n'));
  }
}
