import { PROGRAMS } from './debian-programs.mjs';
import { findOrInstall } from './programs.js';
import type { PrepareContext, ProgramDefinition } from './server-definition.js';
import { ServerProgram } from './server-program.js';
import { DATABASE, LOCKER } from './sql-accounts.js';
import type { SqlServer } from './sql-server.js';

export interface PgBouncer {
  /** The URL of PgBouncer, for the least-privileged user. */
  readonly url: string;
  stop(): Promise<void>;
}

export interface PgBouncerOptions {
  /** pgbouncer.ini settings that extend or override the defaults, such as `{ default_pool_size: '1' }`. */
  readonly config?: Readonly<Record<string, string>>;
}

/**
 * Starts PgBouncer in front of a PostgreSQL server. By default, each transaction uses either of two server connections.
 */
export async function startPgBouncer(
  { host, port, url }: Pick<SqlServer, 'host' | 'port' | 'url'>,
  { config = {} }: PgBouncerOptions = {},
): Promise<PgBouncer> {
  const definition = createDefinition(`host=${host} port=${port}`, { ...DEFAULTS, ...config });
  const program = await findOrInstall(definition, process.env);
  if (!program)
    throw new Error(`This test needs PgBouncer (Debian: apt-get install ${definition.packages.join(' ')}).`);
  const bouncer = await ServerProgram.start(program, definition);
  const bouncerUrl = new URL(url);
  bouncerUrl.port = String(bouncer.port);
  return { url: bouncerUrl.href, stop: () => bouncer.stop() };
}

const DEFAULTS = {
  listen_addr: '127.0.0.1',
  unix_socket_dir: '',
  auth_type: 'scram-sha-256',
  pool_mode: 'transaction',
  default_pool_size: '2',
};

const FILE = 'pgbouncer.ini';

function createDefinition(server: string, config: Readonly<Record<string, string>>): ProgramDefinition {
  const prepare = async ({ port, write }: PrepareContext): Promise<void> => {
    // In plain text: a hash would let clients log in to PgBouncer, but not PgBouncer to the server.
    const users = await write('users.txt', `"${LOCKER.username}" "${LOCKER.password}"\n`);
    const settings = { ...config, listen_port: port, auth_file: users };
    const lines = Object.entries(settings).map(([name, value]) => `${name} = ${value}`);
    await write(FILE, ['[databases]', `${DATABASE} = ${server}`, '[pgbouncer]', ...lines, ''].join('\n'));
  };
  return {
    ...PROGRAMS.pgbouncer,
    refusesRoot: true,
    ready: /process up/,
    prepare,
    // A relative path works, because PgBouncer runs in the folder that contains the file.
    arguments: () => [FILE],
  };
}
