import { PROGRAMS } from '../servers/debian-programs.mjs';
import { findOrInstall } from '../servers/programs.js';
import type { ProgramDefinition } from '../servers/server-definition.js';
import { ServerProgram } from '../servers/server-program.js';

/** A message broker on a free loopback port. */
export interface Broker {
  readonly url: string;
  stop(): Promise<void>;
}

/** Starts a program from a Debian package. */
export async function startProgram(kind: ProgramDefinition): Promise<ServerProgram> {
  const program = await findOrInstall(kind, process.env);
  if (!program) throw new Error(`This test needs a program from: apt-get install ${kind.packages.join(' ')}`);
  return await ServerProgram.start(program, kind);
}

export async function startNats(): Promise<Broker> {
  const server = await startProgram({
    ...PROGRAMS.nats,
    ready: /Server is ready/,
    arguments: (port) => ['--addr', '127.0.0.1', '--port', String(port)],
  });
  return { url: `nats://127.0.0.1:${server.port}`, stop: () => server.stop() };
}

export async function startMosquitto(): Promise<Broker> {
  const server = await startProgram({
    ...PROGRAMS.mosquitto,
    refusesRoot: true,
    ready: /running/,
    async prepare({ port, write }) {
      await write('mosquitto.conf', `listener ${port} 127.0.0.1\nallow_anonymous true\n`);
    },
    arguments: () => ['-c', 'mosquitto.conf'],
  });
  return { url: `mqtt://127.0.0.1:${server.port}`, stop: () => server.stop() };
}
