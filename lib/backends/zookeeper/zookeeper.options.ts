import type { LockBackend } from '../../core/contract/backend.js';
import { assertKnownOptions } from '../../core/contract/known-options.js';
import { type ConfiguredDuration, parseDuration } from '../../core/contract/duration.js';
import { checkDriverVersion } from '../../core/backend/driver-package.js';
import { LockOptionsError } from '../../core/contract/errors.js';
import { warn } from '../../core/util/warn.js';
import { findPublicServers } from './public-servers.js';
import { type Recipe, RECIPES } from './recipe/lock-node.js';
import { encodePathSegment } from './client/nodes.js';
import type { CreateClient } from './client/raw-client.js';
import { OPEN_ACL, CREATOR_ACL } from './client/wire.js';
import { ZookeeperBackend } from './zookeeper.backend.js';
import { validatePath, parseZookeeperUrl } from './zookeeper.url.js';

export interface ZookeeperLockOptions {
  /** `zookeeper://user:password@host:2181,host:2181/chroot?session=10s`. */
  readonly url: string;
  /**
   * How long the servers wait for a silent process before they give its locks to others; default 10 s. They bound it, and
   * what they have made of it counts, and is warned of. In production not below 2 s.
   */
  readonly session?: ConfiguredDuration | undefined;
  /** Path, below the URL's, of the node under which locks stand; default `/locks`. */
  readonly root?: string | undefined;
  /**
   * The exact path of a key's lock, below the URL's, instead of one below `root`: to share locks with another client.
   * Distinct for distinct keys, and none below another.
   */
  readonly pathOf?: ((key: string) => string) | undefined;
  /**
   * With which lock of Apache Curator keys are shared: `'mutex'`, its InterProcessMutex (default), or `'read-write-lock'`, its
   * InterProcessReadWriteLock, which needs a `root` or `pathOf` of its own. The two do not see each other on one path.
   */
  readonly recipe?: 'mutex' | 'read-write-lock' | undefined;
  /**
   * Who may touch the nodes: `'creator'`, who has the same credentials (default where the URL has some), or `'open'`,
   * everybody.
   */
  readonly access?: 'creator' | 'open' | undefined;
  /**
   * Whether the server removes the nodes of keys that nobody uses; default `true`, and `false` once a server has said that
   * it cannot (ZooKeeper below 3.5.3): then whoever leaves last does.
   */
  readonly containers?: boolean | undefined;
  /** Told what is unlike what was configured; default `process.emitWarning`. */
  readonly onWarning?: ((message: string) => void) | undefined;
}

const OPTIONS = ['url', 'session', 'root', 'pathOf', 'recipe', 'access', 'containers', 'onWarning'];

const DEFAULT_SESSION = '10s';
const SHORTEST_SESSION_MS = 400;
const SHORTEST_IN_PRODUCTION_MS = 2_000;
const LONGEST_SESSION_MS = 10 * 60_000;

/** The server numbers up to 2^31 − 1. Those who have come until the queue begins anew are let in before that. */
const HIGHEST_SEQUENCE = 2 ** 31 - 1 - 1_000_000;

/** Does what `zookeeper()` promises. */
export function openZookeeper(
  options: ZookeeperLockOptions,
  createClient: CreateClient,
  highestSequence = HIGHEST_SEQUENCE,
): LockBackend {
  // Exactly: what our connections are made of is not in its public interface.
  checkDriverVersion('node-zookeeper-client', { exact: '1.1.3' }, 'zookeeper');
  assertKnownOptions(options, OPTIONS);
  const { url, root = '/locks', pathOf, containers = true, onWarning = (text) => warn('ZOOKEEPER', text) } = options;
  if (typeof url !== 'string') throw new LockOptionsError('url', 'must be a string.');
  if (typeof root !== 'string') throw new LockOptionsError('root', 'must be a string.');
  if (pathOf !== undefined && typeof pathOf !== 'function')
    throw new LockOptionsError('pathOf', 'must be a function from a key to a path.');
  if (typeof containers !== 'boolean') throw new LockOptionsError('containers', 'must be true or false.');
  if (typeof onWarning !== 'function') throw new LockOptionsError('onWarning', 'must be a function.');
  const { servers, chroot, credentials, session } = parseZookeeperUrl(url);
  const open = findPublicServers(servers);
  if (open.length > 0) {
    onWarning(
      `Nothing is encrypted on the way to ${open.map(({ host }) => host).join(', ')}: the client has no TLS. ` +
        'Reach ZooKeeper by a private network or a tunnel.',
    );
  }
  const names = RECIPES[recipeOf(options)];
  const home = below(chroot, validatePath('root', root));
  const settings = {
    createClient,
    servers,
    sessionMs: sessionOf(options.session ?? session),
    credentials,
    acl: isOpen(options, credentials) ? OPEN_ACL : CREATOR_ACL,
    root: home,
    onWarning,
  };
  const nameOf = pathOf
    ? (key: string) => below(chroot, checkedLockPath(pathOf(key)))
    : (key: string) => below(home, `/${encodePathSegment(key)}`);
  return new ZookeeperBackend(settings, { pathOf: nameOf, names, containers, maxSequence: highestSequence });
}

function sessionOf(session: ConfiguredDuration | undefined): number {
  const min = process.env['NODE_ENV'] === 'production' ? SHORTEST_IN_PRODUCTION_MS : SHORTEST_SESSION_MS;
  return Math.ceil(parseDuration('session', session ?? DEFAULT_SESSION, { min, max: LONGEST_SESSION_MS }));
}

function recipeOf({ recipe = 'mutex', root, pathOf }: ZookeeperLockOptions): Recipe {
  if (!Object.keys(RECIPES).includes(recipe))
    throw new LockOptionsError('recipe', "must be 'mutex' or 'read-write-lock'.");
  if (recipe === 'mutex' || root !== undefined || pathOf !== undefined) return recipe;
  throw new LockOptionsError(
    'recipe',
    "'read-write-lock' needs a `root` or `pathOf` of its own: locks of 'mutex' on the same path do not keep it out.",
  );
}

function isOpen({ access }: ZookeeperLockOptions, credentials: string | undefined): boolean {
  if (access !== undefined && !['creator', 'open'].includes(access))
    throw new LockOptionsError('access', "must be 'creator' or 'open'.");
  if (access === 'creator' && credentials === undefined)
    throw new LockOptionsError('access', "'creator' needs credentials in the URL: nobody would be the creator.");
  return (access ?? (credentials === undefined ? 'open' : 'creator')) === 'open';
}

/** @throws LockOptionsError */
function checkedLockPath(path: string): string {
  if (path === '/') throw new LockOptionsError('pathOf', 'must name a node below the root, as /locks/order-7.');
  return validatePath('pathOf', path);
}

function below(parent: string, path: string): string {
  if (path === '/') return parent;
  return `${parent === '/' ? '' : parent}${path}`;
}
