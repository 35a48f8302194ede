import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { killOnParentExit } from '../../../support/servers/running-program.js';
import type { Recorder } from '../history/recorder.js';
import type { RegisterServer, RegisterRequest } from './register-server.js';
import type { AtHandoff, WorkerCommand, WorkerConfig } from './worker-config.js';

/** The time for a worker to exit: it waits for its holders to finish, and then closes its connections. */
const EXIT_TIMEOUT_MS = 8_000;

/** A contended queue hands a key to each process several times per second. */
const HANDOFF_TIMEOUT_MS = 15_000;

const ENTRY = 'dist/harness/test/faults/harness/workload/worker.entry.js';

/** The harness's handle for one worker process. */
export class WorkerProcess {
  readonly ended: Promise<void>;
  #onTrapped: (() => void) | undefined;

  private constructor(
    readonly name: string,
    private readonly child: ChildProcess,
    registers: RegisterServer,
    recorder: Recorder,
  ) {
    child.on(
      'message',
      (message: { readonly id?: number; readonly request?: RegisterRequest; readonly trapped?: true }) => {
        if (message.trapped) this.#onTrapped?.();
        if (message.request) this.#post({ id: message.id, reply: registers.serve(message.request) });
      },
    );
    this.ended = once(child, 'exit').then(() => {
      recorder.add({ op: 'process', phase: 'ended' }, name);
    });
  }

  /** @param environment additional environment variables, for example to give the worker its own clock */
  static async start(
    config: WorkerConfig,
    registers: RegisterServer,
    recorder: Recorder,
    environment: NodeJS.ProcessEnv,
  ): Promise<WorkerProcess> {
    const child = fork(join(process.cwd(), ENTRY), [JSON.stringify(config)], {
      execArgv: [],
      env: { ...process.env, NODE_OPTIONS: '', ...environment },
    });
    killOnParentExit(child, dirname(config.history));
    const worker = new WorkerProcess(config.process, child, registers, recorder);
    const first = await Promise.race([once(child, 'message'), worker.ended]);
    if (!first) throw new Error(`Worker ${config.process} exited during startup.`);
    return worker;
  }

  get pid(): number | undefined {
    return this.child.pid;
  }

  /** Whether the worker was killed, or has exited without closing its locker. */
  get hasCrashed(): boolean {
    return this.child.signalCode !== null || Boolean(this.child.exitCode);
  }

  send(command: WorkerCommand): void {
    this.#post(command);
  }

  /** Makes the worker close gracefully or call `process.exit()`, and waits until it has ended. */
  async shutDown(mode: 'close' | 'exit'): Promise<void> {
    this.send(mode === 'close' ? { close: true } : { exit: true });
    const hasEnded = this.ended.then(() => true);
    if (await Promise.race([hasEnded, sleep(EXIT_TIMEOUT_MS, false, { ref: false })])) return;
    throw new Error(`Worker ${this.name} was still running ${EXIT_TIMEOUT_MS} ms after the ${mode} command.`);
  }

  /**
   * Resolves when the worker has received a handoff and begins the action, or with `false` if no handoff came in time.
   */
  async trap(atHandoff: AtHandoff): Promise<boolean> {
    const trapped = new Promise<boolean>((resolve) => (this.#onTrapped = () => resolve(true)));
    this.send({ atHandoff });
    const isTrapped = await Promise.race([trapped, sleep(HANDOFF_TIMEOUT_MS, false, { ref: false })]);
    if (!isTrapped) this.send({ atHandoff: null });
    return isTrapped;
  }

  pause(): void {
    this.child.kill('SIGSTOP');
  }

  resume(): void {
    this.child.kill('SIGCONT');
  }

  async kill(): Promise<void> {
    this.child.kill('SIGKILL');
    await this.ended;
  }

  #post(message: unknown): void {
    if (this.child.connected) this.child.send(message as object, () => undefined);
  }
}
