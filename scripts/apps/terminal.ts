import { execa } from 'execa';
import { innerEnvironment } from '../support/install.ts';
import { ScriptError } from '../support/script.ts';
import { checkOutput, SHOW_WARNINGS } from './output.ts';
import { waitUntilListening } from './requests.ts';

/** Runs shell commands in a project, as its developer would. A command fails if it prints a warning of this package. */
export class Terminal {
  readonly #options;

  constructor(cwd: string, variables: NodeJS.ProcessEnv = {}) {
    const env = { ...innerEnvironment(), ...SHOW_WARNINGS, ...variables };
    this.#options = { cwd, env, extendEnv: false, stdin: 'ignore', all: true, reject: false } as const;
  }

  /** Runs commands to their end, and returns their output. */
  async run(commands: string): Promise<string> {
    const result = await execa('sh', ['-ec', commands], this.#options);
    if (result.failed) throw new ScriptError(result.message, result.exitCode);

    checkOutput(result.all);
    return result.all;
  }

  /** Runs a server until `work` has settled. `work` starts when the server listens on `port`. */
  async serve(command: string, port: number, work: () => Promise<void>): Promise<void> {
    // `npm start` does not pass a signal on to the application, so the command gets a process group of its own.
    const child = execa('sh', ['-ec', command], { ...this.#options, detached: true });
    const stop = () => stopGroup(child.pid);
    // Ctrl-C does not reach that group.
    const interrupt = (signal: NodeJS.Signals) => {
      stop();
      process.kill(process.pid, signal);
    };
    process.once('SIGINT', interrupt).once('SIGTERM', interrupt);

    try {
      await waitUntilListening(port, child).catch(async (error: unknown) => {
        stop();
        throw new ScriptError(`${(error as Error).message}\n${(await child).all}`);
      });
      await work();
    } finally {
      stop();
      await child;
      process.off('SIGINT', interrupt).off('SIGTERM', interrupt);
    }

    checkOutput((await child).all);
  }
}

function stopGroup(pid: number | undefined): void {
  // The shell could not be started.
  if (pid === undefined) return;

  try {
    process.kill(-pid, 'SIGTERM');
  } catch (error) {
    const hasEnded = (error as NodeJS.ErrnoException).code === 'ESRCH';
    if (!hasEnded) throw error;
  }
}
