import { chown, mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { freePorts } from '../free-ports.js';
import { SERVER_DATA } from './in-memory.js';
import { runProgram, runToEnd, type Account, type RunningProgram } from './running-program.js';
import type { ProgramDefinition } from './server-definition.js';
import { stopOnFailure } from './start-together.js';

/** Another process may take the free port before the server does. */
const ATTEMPTS = 3;

/** The numeric IDs of `nobody`, which are the same on all common Linux distributions. */
const NOBODY: Account = { uid: 65_534, gid: 65_534 };

/** A local server process whose port and data folder outlive it, so that it can be killed and restarted. */
export class ServerProgram {
  private constructor(
    private readonly program: string,
    private readonly definition: ProgramDefinition,
    readonly port: number,
    private readonly folder: string,
    private running: RunningProgram,
  ) {}

  /** Starts the server on a free loopback port, with a new data folder. */
  static async start(program: string, definition: ProgramDefinition): Promise<ServerProgram> {
    for (let attempt = 1; ; attempt++) {
      const folder = await mkdtemp(join(definition.needsDisk ? tmpdir() : SERVER_DATA, 'nestjs-locked-server-'));
      try {
        const [port = 0] = await freePorts(1);
        return new ServerProgram(program, definition, port, folder, await run(program, definition, port, folder));
      } catch (error) {
        await rm(folder, { recursive: true, force: true });
        if (attempt === ATTEMPTS) throw error;
      }
    }
  }

  /** Resolves when the server process exits, for any reason. */
  get exited(): Promise<unknown> {
    return this.running.exited;
  }

  /** Reports what the current server process writes to stderr from now on. */
  onLog(listener: (text: string) => void): void {
    this.running.onLog(listener);
  }

  /** Kills the server with SIGKILL. Its data folder is kept. */
  kill(): Promise<void> {
    return this.running.kill();
  }

  /** Shuts the server down in an orderly way. Its data folder is kept. */
  shutDown(signal: 'SIGTERM' | 'SIGINT'): Promise<void> {
    return this.running.shutDown(signal);
  }

  /** Restarts the server on the same port, with or without its data. */
  async restart(data: 'kept' | 'lost'): Promise<void> {
    await this.kill();
    if (data === 'lost') await rm(this.folder, { recursive: true, force: true });
    await mkdir(this.folder, { recursive: true, mode: 0o700 });
    this.running = await run(this.program, this.definition, this.port, this.folder);
  }

  /** Pauses or resumes the server. Its sockets stay open. */
  signal(signal: 'SIGSTOP' | 'SIGCONT'): void {
    this.running.signal(signal);
  }

  /** Kills the server and removes its data. */
  async stop(): Promise<void> {
    await this.kill();
    await rm(this.folder, { recursive: true, force: true });
  }
}

async function run(
  program: string,
  definition: ProgramDefinition,
  port: number,
  folder: string,
): Promise<RunningProgram> {
  const account = definition.refusesRoot && process.getuid?.() === 0 ? NOBODY : undefined;
  const setOwner = async (path: string): Promise<void> => {
    if (account) await chown(path, account.uid, account.gid);
  };
  await setOwner(folder);
  await definition.prepare?.({
    ...{ program, port, folder },
    write: async (name, text) => {
      const file = join(folder, name);
      await writeFile(file, text);
      await setOwner(file);
      return file;
    },
    run: (other, args, input) => runToEnd(other, args, { folder, account }, input),
  });
  const { environment } = definition;
  const options = { folder, account, environment };
  const running = await runProgram(program, definition.arguments(port, folder), options, definition.ready);
  await stopOnFailure([{ stop: () => running.kill() }], () => definition.started?.(folder, port));
  return running;
}
