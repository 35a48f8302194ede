import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { endWithUs } from '../../../support/servers/running-program.js';
import type { Recorder } from '../history/recorder.js';
import type { Bank, BankRequest } from './bank.js';
import type { AtHandoff, Order, Task } from './task.js';

/** Within which whoever is asked to leave does: leases of holders who work on are waited for; clients close. */
const LONGEST_LEAVE_MS = 8_000;

/** A contended queue hands a key to each process several times per second. */
const HANDOFF_TIMEOUT_MS = 15_000;

const ENTRY = 'dist/test/faults/harness/workload/worker.entry.js';

/** One process of the team, until it ends. */
export class TeamProcess {
  readonly ended: Promise<void>;
  #onTrapped: (() => void) | undefined;

  private constructor(
    readonly name: string,
    private readonly child: ChildProcess,
    bank: Bank,
    recorder: Recorder,
  ) {
    child.on(
      'message',
      (message: { readonly id?: number; readonly request?: BankRequest; readonly trapped?: true }) => {
        if (message.trapped) this.#onTrapped?.();
        if (message.request) this.#send({ id: message.id, answer: bank.serve(message.request) });
      },
    );
    this.ended = once(child, 'exit').then(() => {
      recorder.add({ op: 'process', phase: 'ended' }, name);
    });
  }

  /** @param environment beside our own: what has the process see another clock, for example */
  static async start(task: Task, bank: Bank, recorder: Recorder, environment: NodeJS.ProcessEnv): Promise<TeamProcess> {
    const child = fork(join(process.cwd(), ENTRY), [JSON.stringify(task)], {
      execArgv: [],
      env: { ...process.env, NODE_OPTIONS: '', ...environment },
    });
    endWithUs(child, dirname(task.history));
    const team = new TeamProcess(task.process, child, bank, recorder);
    const first = await Promise.race([once(child, 'message'), team.ended]);
    if (!first) throw new Error(`A process of the laboratory ended before it had started: ${task.process}`);
    return team;
  }

  tell(order: Order): void {
    this.#send(order);
  }

  /** Has it end by itself. */
  async leave(how: 'close' | 'exit'): Promise<void> {
    this.tell(how === 'close' ? { close: true } : { exit: true });
    const hasEnded = this.ended.then(() => true);
    if (await Promise.race([hasEnded, sleep(LONGEST_LEAVE_MS, false, { ref: false })])) return;
    throw new Error(`${this.name} had not ended ${LONGEST_LEAVE_MS} ms after it was asked to ${how}.`);
  }

  /** Resolves when the worker has received a handoff and begins the action, or with `false` if no handoff came in time. */
  async trap(atHandoff: AtHandoff): Promise<boolean> {
    const trapped = new Promise<boolean>((resolve) => (this.#onTrapped = () => resolve(true)));
    this.tell({ atHandoff });
    const isTrapped = await Promise.race([trapped, sleep(HANDOFF_TIMEOUT_MS, false, { ref: false })]);
    if (!isTrapped) this.tell({ atHandoff: null });
    return isTrapped;
  }

  stop(): void {
    this.child.kill('SIGSTOP');
  }

  goOn(): void {
    this.child.kill('SIGCONT');
  }

  async kill(): Promise<void> {
    this.child.kill('SIGKILL');
    await this.ended;
  }

  #send(message: unknown): void {
    if (this.child.connected) this.child.send(message as object, () => undefined);
  }
}
