import { fileURLToPath } from 'node:url';

/** The repository root. */
export const ROOT = fileURLToPath(new URL('../../', import.meta.url));

/** An expected failure: `main()` prints its message without a stack trace. */
export class ScriptError extends Error {
  readonly exitCode: number;

  constructor(message: string | undefined, exitCode = 1) {
    super(message);
    this.exitCode = exitCode;
  }
}

/** Runs the body of a script and uses its result as the exit code. */
export async function main(body: () => number | void | Promise<number | void>): Promise<void> {
  try {
    process.exitCode = (await body()) ?? 0;
  } catch (error) {
    console.error(error instanceof ScriptError ? error.message : error);
    process.exitCode = error instanceof ScriptError ? error.exitCode : 1;
  }
}
