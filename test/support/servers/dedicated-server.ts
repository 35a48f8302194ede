import { findOrInstall } from './programs.js';
import type { ProgramDefinition } from './server-definition.js';
import { ServerProgram } from './server-program.js';

/** A server dedicated to one spec, which may kill, pause or restart it. */
export abstract class DedicatedServer {
  readonly host = '127.0.0.1';

  protected constructor(private readonly server: ServerProgram) {}

  /**
   * @throws Error that names what to install if the program is unavailable. A container cannot be controlled in this
   * way.
   */
  protected static async launch(kind: ProgramDefinition, env: NodeJS.ProcessEnv = process.env): Promise<ServerProgram> {
    const program = await findOrInstall(kind, env);
    if (program) return await ServerProgram.start(program, kind);
    throw new Error(
      `This test kills or reconfigures servers, so it needs ${kind.program} installed on this machine ` +
        `(Debian: apt-get install ${kind.packages.join(' ')}).`,
    );
  }

  get port(): number {
    return this.server.port;
  }

  /** Resolves when the server process exits, for any reason. */
  get exited(): Promise<unknown> {
    return this.server.exited;
  }

  /** Reports what the current server process writes to stderr from now on. */
  onLog(listener: (text: string) => void): void {
    this.server.onLog(listener);
  }

  /** Kills the server with SIGKILL. Replies in flight are lost. */
  kill(): Promise<void> {
    return this.server.kill();
  }

  /** Shuts the server down as an operator does. `restart('kept')` starts it again. */
  shutDown(signal: 'SIGTERM' | 'SIGINT' = 'SIGTERM'): Promise<void> {
    return this.server.shutDown(signal);
  }

  /** Restarts the server on the same port, with or without its data. Kills it first if it is still running. */
  restart(data: 'kept' | 'lost'): Promise<void> {
    return this.server.restart(data);
  }

  /** Pauses or resumes the server. Its sockets stay open. */
  signal(signal: 'SIGSTOP' | 'SIGCONT'): void {
    this.server.signal(signal);
  }

  stop(): Promise<void> {
    return this.server.stop();
  }
}
