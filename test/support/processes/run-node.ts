import { spawn } from 'node:child_process';
import { stripVTControlCharacters } from 'node:util';

export interface ProcessResult {
  /** The exit code, or null if a signal ended the process. */
  readonly code: number | null;
  /** The combined stdout and stderr. Colours are removed, because some libraries add them when `CI` is set. */
  readonly output: string;
}

interface RunOptions {
  readonly cwd?: string;
  readonly env?: NodeJS.ProcessEnv;
  /** The Node executable. Defaults to the one that runs the spec. */
  readonly program?: string;
}

/** Runs a script in a new Node process, and waits for it to exit. */
export function runNode(
  args: readonly string[],
  { program = process.execPath, ...options }: RunOptions = {},
): Promise<ProcessResult> {
  const child = spawn(program, args, { ...options, stdio: ['ignore', 'pipe', 'pipe'] });
  let output = '';
  for (const stream of [child.stdout, child.stderr]) {
    stream.setEncoding('utf8').on('data', (chunk: string) => (output += chunk));
  }
  return new Promise((resolve, reject) => {
    child.once('error', reject).once('close', (code) => {
      resolve({ code, output: stripVTControlCharacters(output) });
    });
  });
}
