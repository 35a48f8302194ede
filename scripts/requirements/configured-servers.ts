import { once } from 'node:events';
import { connect } from 'node:net';
import { ScriptError } from '../support/script.ts';

const DEFAULT_PORTS: Record<string, number> = { redis: 6379, postgres: 5432, mariadb: 3306 };
const CONNECT_TIMEOUT_MS = 5_000;

export const getUrlVariable = (name: string) => `LOCKED_${name.toUpperCase()}_URL`;

/**
 * Gives one clear error instead of a timeout in every spec. It never contains the URL, which may have a password.
 *
 * @throws ScriptError if the server that the environment names does not accept a connection
 */
export async function assertReachable(name: string, env: NodeJS.ProcessEnv): Promise<void> {
  const variable = getUrlVariable(name);
  const url = URL.parse(env[variable] ?? '');
  if (!url?.hostname) throw new ScriptError(`${variable} must be a URL with a host. See test/README.md.`);
  const host = url.hostname.replace(/^\[(.*)\]$/, '$1');
  const socket = connect({ host, port: Number(url.port || DEFAULT_PORTS[name]) });
  try {
    await once(socket, 'connect', { signal: AbortSignal.timeout(CONNECT_TIMEOUT_MS) });
  } catch (error) {
    const failure = error as NodeJS.ErrnoException;
    const reason = failure.name === 'AbortError' ? 'no answer' : failure.code;
    throw new ScriptError(`The server in ${variable} is unreachable (${reason}). Start it, or unset the variable.`);
  } finally {
    socket.destroy();
  }
}
