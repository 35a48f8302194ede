import type { Arguments, Flags } from './arguments.js';
import type { Output } from './output/output.js';

/** Results go to `stdout`. Questions, warnings and errors go to `stderr`. */
export interface Streams {
  readonly stdout: Output;
  readonly stderr: Output;
}

/** A subcommand, with everything that its help page shows. */
export interface Command {
  /** What follows the name in the usage line, such as `<key>`. */
  readonly operands: string;
  readonly summary: string;
  readonly description: readonly string[];
  /** The options besides those that select the backend. */
  readonly flags: Flags;
  readonly examples: readonly string[];
  readonly exitCodes: Readonly<Record<number, string>>;
  /** Whether the words after `--` are a program to run, instead of operands. */
  readonly takesProgram?: boolean;
  /** @returns the exit code */
  execute(args: Arguments, streams: Streams): Promise<number> | number;
}
