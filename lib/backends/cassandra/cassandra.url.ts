import { cleanUrl, decodeUrlPart, parseHostAndPort } from '../../core/backend/url-parts.js';
import { LockOptionsError } from '../../core/contract/errors.js';

const URL_PATTERN =
  /^cassandra:\/\/(?:(?<user>[^:@/?#]+):(?<password>[^@/?#]*)@)?(?<hosts>[^/?#@]+)(?:\/(?<keyspace>\w*))?(?:\?(?<query>[^#@]*))?$/i;
const DEFAULT_PORT = 9042;
const URL_FORMAT = 'cassandra://user:password@host:9042,host:9042/keyspace?localDataCenter=dc1';
const ENCODING_HINT = 'Percent-encode special characters in the user name and password: write @ as %40 and / as %2F.';

const TEXT_PARAMETERS = ['table', 'localDataCenter', 'serialConsistency'];
const BOOLEAN_PARAMETERS = ['createTable', 'tls'];
const BOOLEANS = new Map([
  ['true', true],
  ['false', false],
]);

/** The parts of a Cassandra URL. */
export interface CassandraTarget {
  /** The contact points, without their port. */
  readonly hosts: readonly string[];
  readonly port: number;
  readonly credentials?: { readonly username: string; readonly password: string } | undefined;
  /** The keyspace and the query parameters. Their values are not validated yet. */
  readonly options: Readonly<Record<string, unknown>>;
}

/**
 * Parses a Cassandra URL without connecting.
 *
 * @throws LockOptionsError if the URL is invalid. The error quotes no part of the URL, because a password with special
 * characters can end up in any part.
 */
export function parseCassandraUrl(url: string): CassandraTarget {
  const { user, password = '', hosts, keyspace, query = '' } = URL_PATTERN.exec(cleanUrl(url))?.groups ?? {};
  if (hosts === undefined) throw invalidUrlError(`is not a valid Cassandra URL. ${ENCODING_HINT}`);
  const nodes = hosts.split(',').map(parseNode);
  const [port = DEFAULT_PORT, otherPort] = new Set(nodes.flatMap((node) => (Number.isNaN(node.port) ? [] : node.port)));
  if (otherPort !== undefined) throw invalidUrlError('has hosts with different ports. All nodes must use one port.');
  return {
    hosts: nodes.map(({ host }) => host),
    port,
    credentials: user === undefined ? undefined : { username: decodeUrlPart(user), password: decodeUrlPart(password) },
    options: {
      ...(keyspace && { keyspace }),
      ...Object.fromEntries([...new URLSearchParams(query)].map(parseParameter)),
    },
  };
}

/** The port is `NaN` if the text has none. */
function parseNode(text: string): { host: string; port: number } {
  const node = parseHostAndPort(text, NaN);
  if (!node || node.port === 0) throw invalidUrlError(`has an invalid host or port. ${ENCODING_HINT}`);
  return node;
}

function parseParameter([name, value]: [string, string]): [string, unknown] {
  if (TEXT_PARAMETERS.includes(name)) return [name, value];
  if (BOOLEAN_PARAMETERS.includes(name)) return [name, BOOLEANS.get(value) ?? value];
  const known = [...TEXT_PARAMETERS, ...BOOLEAN_PARAMETERS].join(', ');
  throw invalidUrlError(`has an unknown query parameter. Valid parameters: ${known}.`);
}

function invalidUrlError(problem: string): LockOptionsError {
  return new LockOptionsError('url', `${problem} The expected format is ${URL_FORMAT}.`);
}
