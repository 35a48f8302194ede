import { spawn } from 'node:child_process';
import { stripVTControlCharacters } from 'node:util';

export interface Ended {
  /** Exit code; null when a signal ended it. */
  readonly code: number | null;
  /** All that it printed, on stdout and stderr. Colours are removed: some libraries add them where `CI` is set. */
  readonly output: string;
}

interface RunOptions {
  readonly cwd?: string;
  readonly env?: NodeJS.ProcessEnv;
  /** Another Node than the one that runs the spec. */
  readonly program?: string;
}

/** Runs a script in a Node process of its own, to its end. */
export function runNode(
  args: readonly string[],
  { program = process.execPath, ...options }: RunOptions = {},
): Promise<Ended> {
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
