import { AsyncLocalStorage } from 'node:async_hooks';
import pg from 'pg';

const currentRun = new AsyncLocalStorage<Run>();

/** A promise with the function that resolves it. */
export class Gate {
  open!: () => void;
  readonly opened = new Promise<void>((resolve) => (this.open = resolve));
}

/** One call of a program. It records its steps, and can pause at one of them. */
export class Run {
  readonly steps: string[] = [];
  readonly paused = new Gate();
  readonly resumed = new Gate();
  /** Resolves when the call and all its {@link track}ed work have ended. */
  readonly outcome: Promise<PromiseSettledResult<unknown>>;
  readonly tasks: Promise<unknown>[] = [];
  hasEnded = false;

  /** @param pauseAt the index of a step */
  constructor(
    call: () => Promise<unknown>,
    private readonly pauseAt = Infinity,
  ) {
    this.outcome = currentRun.run(this, async () => {
      const [outcome] = await Promise.allSettled([call()]);
      for (const task of this.tasks) await task;
      this.hasEnded = true;
      return outcome;
    });
  }

  /** The other branches of a paused run stop at their next step. */
  async step(name: string): Promise<void> {
    if (this.steps.push(name) <= this.pauseAt) return;
    this.paused.open();
    await this.resumed.opened;
  }
}

/** A step outside the database, such as an HTTP call. */
export async function slowWork(): Promise<void> {
  await currentRun.getStore()?.step('during slow work');
}

/** Makes the current run wait for work that can outlive its call, because that work may still write. */
export function track<T>(work: Promise<T>): Promise<T> {
  // A second consumer of `work` would hide that the holder awaits it.
  let onEnded!: () => void;
  const ended = new Promise<void>((resolve) => (onEnded = resolve));
  currentRun.getStore()?.tasks.push(ended);
  return work.finally(onEnded);
}

/** Returns a function that continues the current run where its async context does not reach, as in a request handler. */
export function captureRun(): <T>(work: () => Promise<T>) => Promise<T> {
  const run = currentRun.getStore();
  if (!run) throw new Error('There is no current run.');
  return (work) => currentRun.run(run, work);
}

/** Returns the SQL command. A message that begins or ends a transaction can contain further statements. */
function getCommand(sql: string): string {
  if (/^(BEGIN|START TRANSACTION)\b/.test(sql)) return 'BEGIN';
  if (/\bCOMMIT$/.test(sql)) return 'COMMIT';
  return sql.includes('nestjs_locked_fences') ? 'the fencing check' : (/\w+/.exec(sql)?.[0] ?? sql);
}

/**
 * A connection of `pg` for which each reply is a step. BEGIN and COMMIT are also steps on their way to the server, when
 * the library has already checked the lease.
 */
export class SteppingConnection extends pg.Client {
  override query(...args: unknown[]): never {
    const send = (): unknown => Reflect.apply(super.query, this, args);
    const run = currentRun.getStore();
    if (!run) return send() as never;
    const [sql] = args;
    if (typeof sql !== 'string' || typeof args.at(-1) === 'function')
      throw new Error('SteppingConnection supports only queries that are strings and return a promise.');
    return sendInSteps(run, getCommand(sql), send) as never;
  }
}

async function sendInSteps(run: Run, command: string, send: () => unknown): Promise<unknown> {
  if (command === 'BEGIN') await run.step('before BEGIN');
  if (command === 'COMMIT') await run.step('with COMMIT in flight');
  const reply = await send();
  await run.step(`after ${command}`);
  return reply;
}
