import { freePorts } from '../free-ports.js';
import { PROGRAMS } from './debian-programs.mjs';
import { findOrInstall } from './programs.js';
import type { ProgramDefinition } from './server-definition.js';
import { ServerProgram } from './server-program.js';

/** Starts Pgpool-II in front of one PostgreSQL server, for the user in `url`. */
export async function startPgpool(url: string): Promise<{ url: string; stop(): Promise<void> }> {
  const server = new URL(url);
  const definition: ProgramDefinition = {
    ...PROGRAMS.pgpool,
    ready: /successfully started/,
    async prepare({ port, folder, write }) {
      const settings = {
        ...{ backend_clustering_mode: 'raw', backend_hostname0: server.hostname, backend_port0: server.port },
        ...{ listen_addresses: '127.0.0.1', port, pcp_listen_addresses: '', pcp_port: (await freePorts(1))[0] },
        ...{ socket_dir: folder, pcp_socket_dir: folder, logdir: folder, pid_file_name: `${folder}/pid` },
        pool_passwd: await write('passwords', `${server.username}:TEXT${server.password}\n`),
        num_init_children: 4,
      };
      await write(
        'pgpool.conf',
        Object.entries(settings)
          .map(([name, value]) => `${name} = '${value}'\n`)
          .join(''),
      );
    },
    arguments: (_, folder) => ['-n', '-f', `${folder}/pgpool.conf`],
  };
  const program = await findOrInstall(definition, process.env);
  if (!program) throw new Error('This test needs Pgpool-II (Debian: apt-get install pgpool2).');
  const pgpool = await ServerProgram.start(program, definition);
  return { url: Object.assign(new URL(url), { port: pgpool.port }).href, stop: () => pgpool.stop() };
}
