import { execa } from 'execa';
import { innerEnvironment } from '../support/install.ts';
import { ScriptError } from '../support/script.ts';
import { checkOutput, SHOW_WARNINGS } from './output.ts';
import { waitUntilListening } from './requests.ts';

/** Runs shell commands in a project, as its developer would. A command fails if it prints a warning of this package. */
export class Terminal {
  #options;

  constructor(cwd, variables = {}) {
    const env = { ...innerEnvironment(), ...SHOW_WARNINGS, ...variables };
    this.#options = { cwd, env, extendEnv: false, stdin: 'ignore', all: true, reject: false };
  }

  /** Runs commands to their end, and returns their output. */
  async run(commands) {
    const result = await execa('sh', ['-ec', commands], this.#options);
    if (result.failed) throw new ScriptError(result.message, result.exitCode);

    checkOutput(result.all);
    return result.all;
  }

  /** Runs a server until `work` has settled. `work` starts when the server listens on `port`. */
  async serve(command, port, work) {
    // `npm start` does not pass a signal on to the application, so the command gets a process group of its own.
    const child = execa('sh', ['-ec', command], { ...this.#options, detached: true });
    const stop = () => stopGroup(child.pid);
    // Ctrl-C does not reach that group.
    const interrupt = (signal) => {
      stop();
      process.kill(process.pid, signal);
    };
    process.once('SIGINT', interrupt).once('SIGTERM', interrupt);

    try {
      await waitUntilListening(port, child).catch(async (error) => {
        stop();
        throw new ScriptError(`${error.message}\n${(await child).all}`);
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

function stopGroup(pid) {
  try {
    process.kill(-pid, 'SIGTERM');
  } catch (error) {
    const hasEnded = error.code === 'ESRCH';
    if (!hasEnded) throw error;
  }
}
