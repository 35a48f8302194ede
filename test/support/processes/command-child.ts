import { Child } from './child.js';

interface Request {
  readonly id: number;
  readonly command: string;
  readonly args: readonly unknown[];
}

interface Reply {
  /** The ID of the request. */
  readonly id: number;
  readonly result?: unknown;
  readonly error?: string;
}

type Methods<Commands> = Record<keyof Commands, (...args: never[]) => unknown>;

/** A child process whose script answers each {@link Request} with a {@link Reply}, in any order. */
export class CommandChild<Commands extends Methods<Commands>> extends Child<Reply, Request> {
  #nextId = 0;

  /** Runs a command in the child process. Rejects if the command throws or the process exits. */
  async call<Name extends keyof Commands & string>(
    command: Name,
    ...args: Parameters<Commands[Name]>
  ): Promise<ReturnType<Commands[Name]>> {
    const id = this.#nextId++;
    this.send({ id, command, args });
    const reply = await this.receive({ matches: (each) => each.id === id, description: `the reply to ${command}` });
    if (reply.error !== undefined) throw new Error(`${command} failed in process ${this.name}: ${reply.error}`);
    return reply.result as ReturnType<Commands[Name]>;
  }
}
