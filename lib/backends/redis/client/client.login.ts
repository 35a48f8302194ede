/*
 * An application can renew a token by sending AUTH on its client, as is usual with Microsoft Entra ID. No driver stores that
 * login, so the backend's connections would keep the first token, and fail once it has expired. This file watches the
 * commands of the application's client instead. A connection of the backend uses the latest login when it next connects.
 *
 * A login as another user is not a renewal, and is ignored. That user may lack the privileges for locks.
 *
 * If the server refuses the renewed login, the next connection tries the login of the client's options, with which the
 * client itself reconnects. If the server refuses that too, the two alternate.
 */

import type { Cluster, Redis, RedisOptions } from 'ioredis';
import { addInterceptor } from '../../../core/util/intercept.js';
import { isWrongPassword } from './error.kinds.js';
import type { NodeRedis } from './node-redis.duplicate.js';

export type Login = Pick<RedisOptions, 'username' | 'password'>;

interface IoredisCommand {
  readonly name: string;
  readonly args: readonly unknown[];
  readonly promise: Promise<unknown>;
}

/** The commands of an ioredis client that have no reply yet. */
type IoredisQueues = Partial<Record<'commandQueue' | 'offlineQueue', { toArray(): { command: IoredisCommand }[] }>>;

const LOGIN_COMMAND = /^(auth|hello)$/i;
/** The user of a login without a name. */
const DEFAULT_USER = 'default';

/** Tracks the login of one client of the application. The client's options are never changed. */
export class ClientLogin {
  #latest: { readonly sent: Login; readonly configured: Login; isRefused?: boolean } | undefined;

  /** @param getConfigured returns the options that contain the client's login */
  constructor(private readonly getConfigured: () => Login | undefined) {}

  /** The last login that the server has accepted, unless it has since refused it, or the options have got another one. */
  get renewed(): Login | undefined {
    const latest = this.#latest;
    if (!latest || latest.isRefused) return undefined;
    return isSameLogin(latest.configured, this.getConfigured()) ? latest.sent : undefined;
  }

  get current(): Login | undefined {
    return this.renewed ?? this.getConfigured();
  }

  onSent(sent: Login | undefined, reply: unknown): void {
    if (!sent) return;

    const { username, password } = this.getConfigured() ?? {};
    if ((sent.username || DEFAULT_USER) !== (username || DEFAULT_USER)) return;

    const onAccepted = (): void => void (this.#latest = { sent, configured: { username, password } });
    // The application gets the error of a refused login.
    Promise.resolve(reply).then(onAccepted, () => undefined);
  }

  /** Receives each error of a connection of the backend, and the password with which it has tried to log in. */
  onConnectionError(error: unknown, password: unknown): void {
    if (this.#latest && isWrongPassword(error)) this.#latest.isRefused = password === this.#latest.sent.password;
  }
}

export function watchIoredisLogin(client: Redis | Cluster): ClientLogin {
  if (!client.isCluster) {
    const login = new ClientLogin(() => (client as Redis).options);
    watchConnection(client as Redis, login);
    return login;
  }

  // A cluster sends each command through the client of a node.
  const cluster = client as Cluster;
  const login = new ClientLogin(() => cluster.options.redisOptions);
  for (const node of cluster.nodes()) watchConnection(node, login);
  cluster.on('+node', (node: Redis) => watchConnection(node, login));
  return login;
}

export function watchNodeRedisLogin(client: NodeRedis): ClientLogin {
  const login = new ClientLogin(() => client.options);
  const { credentialsProvider, password } = (client.options ?? {}) as Login & { credentialsProvider?: unknown };
  // The application's provider always has a fresh login. node-redis also creates one, for a fixed password.
  if (credentialsProvider && !password) return login;

  const { _self: target = client } = client as { readonly _self?: object };

  const watch = (method: string, getLogin: (args: unknown[]) => Login | undefined): void => {
    addInterceptor(target, method, (args, proceed) => {
      const reply = proceed(...args);
      login.onSent(getLogin(args), reply);
      return reply;
    });
  };

  // The login is the last argument. The methods of node-redis 4 do not call `sendCommand()`.
  for (const method of ['auth', 'AUTH', 'hello', 'HELLO']) watch(method, parseLoginOptions);
  watch('sendCommand', ([command]) => (Array.isArray(command) ? parseLogin(command[0], command.slice(1)) : undefined));
  return login;
}

function watchConnection(client: Redis, login: ClientLogin): void {
  const onCommand = ({ name, args, promise }: IoredisCommand): void => {
    const sent = parseLogin(name, args);
    if (sent && !isHandshake(client, sent)) login.onSent(sent, promise);
  };

  const { commandQueue, offlineQueue } = client as unknown as IoredisQueues;
  const unanswered = [commandQueue, offlineQueue].flatMap((queue) => queue?.toArray() ?? []);
  for (const { command } of unanswered) onCommand(command);

  addInterceptor(client, 'sendCommand', (args, proceed) => {
    onCommand(args[0] as IoredisCommand);
    return proceed(...args);
  });
}

/** After a reconnect, ioredis repeats the login of its options, which may be about to expire. */
function isHandshake(client: Redis, { password }: Login): boolean {
  return client.status === 'connect' && getHandshakePassword(client) === password;
}

/** Returns the password of the client's latest attempt to connect. */
export function getHandshakePassword({ condition }: Redis): unknown {
  return [condition?.auth].flat().at(-1);
}

/** Recognises `AUTH [username] password` and `HELLO version AUTH username password`. */
function parseLogin(command: unknown, args: readonly unknown[]): Login | undefined {
  const name = String(command);
  if (!LOGIN_COMMAND.test(name)) return undefined;

  const words = args.map(String);
  const start = [name, ...words].findIndex((word) => word.toLowerCase() === 'auth');
  if (start < 0) return undefined;

  const [password, username] = words.slice(start, start + 2).reverse();
  return { username, password };
}

function parseLoginOptions(args: readonly unknown[]): Login | undefined {
  const { username, password } = (args.at(-1) ?? {}) as { readonly username?: Buffer; readonly password?: Buffer };
  return password === undefined ? undefined : { username: username?.toString(), password: password.toString() };
}

function isSameLogin(a: Login, b: Login | undefined): boolean {
  return a.username === b?.username && a.password === b?.password;
}
