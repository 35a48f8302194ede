import { assertKnownOptions } from '../../../core/contract/known-options.js';
import { LockOptionsError } from '../../../core/contract/errors.js';
import { decodeUrlPart } from '../../../core/backend/url-parts.js';
import type { DriverOptions } from '../pool/server.js';
import { SERVER_SETTINGS, type ServerEngine, type ServerOwnOptions } from './server.options.js';
import { TLS_PARAMETERS, parseTlsOptions } from './url.tls.js';

const SCHEMES: Readonly<Record<string, ServerEngine>> = {
  postgres: 'postgres',
  postgresql: 'postgres',
  mysql: 'mysql',
  mariadb: 'mysql',
};

export const URL_FORMS = 'postgres://user:password@host:5432/database, mysql://…, mariadb://…, sqlite:./locks.db';

/** How Prisma pools and waits. Locks have a pool and bounds of their own, and find out by themselves whether there is a pooler. */
const OF_PRISMA = [
  ...['connection_limit', 'pool_timeout', 'connect_timeout', 'socket_timeout'],
  ...['max_connection_lifetime', 'max_idle_connection_lifetime', 'statement_cache_size'],
];

const PARAMETERS = {
  postgres: [
    ...['host', 'port', 'options', 'application_name', 'channel_binding'],
    ...[...TLS_PARAMETERS.postgres, ...OF_PRISMA, 'pgbouncer'],
  ],
  mysql: ['socket', 'allowPublicKeyRetrieval', ...TLS_PARAMETERS.mysql, ...OF_PRISMA, 'prefer_socket'],
};

/** Stands where the URL has no host: WHATWG's reads no user then. */
const NOWHERE = 'nowhere.invalid';

/** What a URL says: the way to the server, and options of ours in its query. */
export interface ParsedServerUrl {
  readonly engine: ServerEngine;
  /** Options of the driver. */
  readonly driverOptions: DriverOptions;
  readonly backendOptions: ServerOwnOptions;
}

/**
 * Reads the URL of a database server, and the certificates that it names; connects to nothing.
 *
 * @returns `undefined` when the scheme is not one of a server
 * @throws LockOptionsError, which never contains the URL: it may carry a password
 */
export function parseServerUrl(text: string): ParsedServerUrl | undefined {
  const scheme = /^[a-z0-9+.-]+(?=:)/i.exec(text)?.[0].toLowerCase() ?? '';
  const engine = Object.hasOwn(SCHEMES, scheme) ? SCHEMES[scheme] : undefined;
  if (engine === undefined) return undefined;
  const url = parsed(text);
  const database = decodeUrlPart(url?.pathname.slice(1) ?? '');
  if (!url || url.hash !== '' || database === '' || database.includes('/')) throw unreadable();
  const query = queryOf(url, PARAMETERS[engine]);
  const address = addressOf(url, query);
  const ssl = parseTlsOptions(engine, address.host ?? '', query);
  const way = {
    ...address,
    ...(url.username === '' ? {} : { user: decodeUrlPart(url.username) }),
    ...(url.password === '' ? {} : { password: decodeUrlPart(url.password) }),
    database,
    ...(ssl === undefined ? {} : { ssl }),
    ...othersOf(query),
  };
  return { engine, driverOptions: way, backendOptions: ownOf(query) };
}

function parsed(text: string): URL | undefined {
  const whole = text.replace(/^([^:/]+:\/\/(?:[^/?#]*@)?)(?=[:/])(?![^/?#]*@)/, `$1${NOWHERE}`);
  return URL.canParse(whole) ? new URL(whole) : undefined;
}

interface Address {
  readonly host?: string;
  readonly port?: number;
  readonly socketPath?: string;
}

/** The query goes first, as for pg and Prisma: a socket can only stand there. */
function addressOf(url: URL, query: Readonly<Record<string, string>>): Address {
  // Prisma writes it in brackets.
  const socketPath = query['socket']?.replace(/^\((.*)\)$/, '$1');
  if (socketPath !== undefined) return { socketPath };
  const inUrl = url.hostname === NOWHERE ? '' : decodeUrlPart(url.hostname).replace(/^\[|\]$/g, '');
  const host = query['host'] ?? inUrl;
  if (host === '') throw unreadable();
  const port = query['port'] ?? url.port;
  if (!/^\d{0,5}$/.test(port) || Number(port) > 65_535)
    throw new LockOptionsError('port', 'must be the number of a port.');
  return { host, ...(port === '' ? {} : { port: Number(port) }) };
}

/** Options that only one of the drivers has. */
function othersOf({
  application_name: name,
  channel_binding: binding,
  options,
  allowPublicKeyRetrieval: retrieval,
}: Readonly<Record<string, string>>): DriverOptions {
  if (![undefined, 'true', 'false'].includes(retrieval))
    throw new LockOptionsError('allowPublicKeyRetrieval', 'must be true or false.');
  return {
    ...(retrieval === 'true' ? { allowPublicKeyRetrieval: true } : {}),
    ...(name === undefined ? {} : { application_name: name }),
    ...(binding === undefined ? {} : { enableChannelBinding: binding !== 'disable' }),
    ...(options === undefined ? {} : { options }),
  };
}

function queryOf(url: URL, parameters: readonly string[]): Readonly<Record<string, string>> {
  const query = Object.fromEntries(url.searchParams);
  const known = [...SERVER_SETTINGS, ...parameters];
  // It may be the rest of a password in which a ? was not encoded: then its names are not to be repeated.
  if (/@|%40/.test(url.search) && Object.keys(query).some((name) => !known.includes(name))) throw unreadable();
  assertKnownOptions(query, known);
  return query;
}

function unreadable(): LockOptionsError {
  return new LockOptionsError(
    'url',
    `cannot be read. The forms are ${URL_FORMS}; special characters in user and password are percent-encoded.`,
  );
}

/** All is text in a URL. */
function ownOf(query: Readonly<Record<string, string>>): ServerOwnOptions {
  const read = ([name, value]: [string, string]): [string, unknown] => {
    if (value === 'true' || value === 'false') return [name, value === 'true'];
    return [name, name === 'poolSize' ? Number(value) : value];
  };
  const own = Object.entries(query).filter(([name]) => SERVER_SETTINGS.includes(name));
  return Object.fromEntries(own.map(read));
}
