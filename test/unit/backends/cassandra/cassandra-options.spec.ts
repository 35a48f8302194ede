import { readFile } from 'node:fs/promises';
import driver, { type Client, type ClientOptions } from 'cassandra-driver';
import { loadBackend } from '../../../../lib/backends/backend.loader.js';
import { openCassandra } from '../../../../lib/backends/cassandra/cassandra.options.js';
import { parseCassandraUrl } from '../../../../lib/backends/cassandra/cassandra.url.js';
import { cassandra, type CassandraLockOptions, lockTableCql } from '../../../../lib/backends/cassandra/index.js';
import { findLeaks, SECRETS } from '../../../support/security/canary.js';

/** No test in this file connects. */
const url = 'cassandra://127.0.0.1/shop';
const createClient = (options: ClientOptions = {}): Client =>
  new driver.Client({ contactPoints: ['127.0.0.1'], ...options });

function catchError(options: unknown): unknown {
  try {
    return cassandra(options as CassandraLockOptions);
  } catch (error) {
    return error;
  }
}

async function getTls(options: CassandraLockOptions): Promise<unknown> {
  return (await getClientOptions(options))?.sslOptions;
}

/** Returns the options with which the backend creates its own client. */
async function getClientOptions(options: CassandraLockOptions, timeoutMs = 2_000): Promise<ClientOptions | undefined> {
  let seen: ClientOptions | undefined;
  class RecordingClient extends driver.Client {
    constructor(clientOptions: ClientOptions) {
      super(clientOptions);
      seen = clientOptions;
      throw new Error('This test does not connect.');
    }
  }
  const backend = openCassandra(options, { ...driver, Client: RecordingClient });
  backend.setOperationTimeout?.(timeoutMs);
  await expect(backend.ping()).rejects.toThrow();
  return seen;
}

it("derives the driver's timeouts from `operationTimeout`", async () => {
  const options = await getClientOptions({ url: ` ${url}\r` }, 10_000);
  expect(options?.socketOptions).toMatchObject({ connectTimeout: 12_500, readTimeout: 12_500 });
});

describe('a Cassandra URL', () => {
  it('has hosts, credentials, a keyspace and options', () => {
    const query = 'table=locks&createTable=true&tls=false&localDataCenter=eu%201&serialConsistency=LOCAL_SERIAL';
    expect(parseCassandraUrl(`cassandra://al%40ice:p%2F:w@one:9142,two,[::1]:9142/Shop?${query}`)).toEqual({
      hosts: ['one', 'two', '::1'],
      port: 9142,
      credentials: { username: 'al@ice', password: 'p/:w' },
      options: {
        ...{ keyspace: 'Shop', table: 'locks', createTable: true, tls: false },
        ...{ localDataCenter: 'eu 1', serialConsistency: 'LOCAL_SERIAL' },
      },
    });
  });

  it('needs only a host', () => {
    expect(parseCassandraUrl('CASSANDRA://one/')).toEqual({ hosts: ['one'], port: 9042, options: {} });
  });

  it('selects the backend in LockModule', async () => {
    expect(await loadBackend(url)).toMatchObject({ name: 'cassandra', shares: true, marks: expect.anything() });
  });

  it.each([
    ['cassandra://one:9042,two:9043/shop', 'different ports'],
    ['cassandra://one:0/shop', 'invalid host or port'],
    ['cassandra://one,/shop', 'invalid host or port'],
    ['cassandra:///shop', 'not a valid Cassandra URL'],
    ['cassandra://one/shop/locks', 'not a valid Cassandra URL'],
    ['cassandra://one/shop?ssl=true', 'Valid parameters: table, localDataCenter, serialConsistency, createTable, tls.'],
    ['redis://one/shop', 'not a valid Cassandra URL'],
  ])('rejects %s', (invalidUrl, problem) => {
    expect(catchError({ url: invalidUrl })).toMatchObject({ option: 'url', message: expect.stringContaining(problem) });
  });

  it.each([
    `cassandra://alice:${SECRETS.special}@127.0.0.1/shop`,
    `cassandra://alice:${SECRETS.unencoded}@127.0.0.1/shop`,
    `cassandra://alice:1/x?${SECRETS.plain}@127.0.0.1/shop`,
    `cassandra://alice:1/x?${SECRETS.plain}%40127.0.0.1/shop`,
    `cassandra://alice:1/x?localDataCenter=${SECRETS.plain}@127.0.0.1/shop`,
    `cassandra://${SECRETS.plain}@127.0.0.1/shop`,
    `cassandra://alice:%ZZ${SECRETS.plain}@127.0.0.1/shop`,
    `cassandra://alice:${SECRETS.plain}@127.0.0.1:99999/shop`,
    `cassandra://alice:${SECRETS.plain}@127.0.0.1`,
    `cassandra://127.0.0.1/shop?password=${SECRETS.plain}`,
    `cassandra://127.0.0.1/shop?tls=${SECRETS.plain}`,
  ])('rejects %s without exposing the password', (invalidUrl) => {
    const error = catchError({ url: invalidUrl });
    expect(error).toMatchObject({ code: 'LOCK_OPTIONS' });
    expect(findLeaks(error)).toEqual([]);
  });

  it('is not exposed by the backend', () => {
    expect(findLeaks(cassandra({ url: `cassandra://alice:${SECRETS.plain}@127.0.0.1/shop` }))).toEqual([]);
  });
});

describe('cassandra()', () => {
  it.each<[string, string, unknown]>([
    ['options', 'no options', undefined],
    ['url', 'neither a URL nor a client', {}],
    ['url', 'both a URL and a client', { url, client: createClient() }],
    ['url', 'a URL object', { url: new URL(url) }],
    ['client', 'null', { client: null, keyspace: 'shop' }],
    ['client', "a client's options", { client: { contactPoints: ['one'] }, keyspace: 'shop' }],
    ['keyspace', 'a URL without a keyspace', { url: 'cassandra://127.0.0.1' }],
    ['keyspace', 'a client without a keyspace', { client: createClient() }],
    ['keyspace', 'a name with CQL', { url, keyspace: 'shop"; DROP KEYSPACE "shop' }],
    ['table', 'a qualified name', { url, table: 'shop.locks' }],
    ['table', 'a name that is too long', { url, table: 'x'.repeat(49) }],
    ['table', 'an empty name in the URL', { url: `${url}?table=` }],
    ['createTable', 'a word in the URL', { url: `${url}?createTable=yes` }],
    ['serialConsistency', 'a level that is not serial', { url, serialConsistency: 'QUORUM' }],
    ['localDataCenter', 'LOCAL_SERIAL without a data centre', { url, serialConsistency: 'LOCAL_SERIAL' }],
    ['localDataCenter', 'an empty name', { url: `${url}?localDataCenter=` }],
    ['localDataCenter', 'a client', { client: createClient({ keyspace: 'shop' }), localDataCenter: 'dc1' }],
    ['tls', 'a client', { client: createClient({ keyspace: 'shop' }), tls: true }],
    ['tls', 'a word', { url, tls: 'on' }],
    ['idleTtl', 'a time that is too short', { url, idleTtl: '1s' }],
    ['maxPollInterval', 'a time that is too long', { url, maxPollInterval: '1m' }],
    ['tabel', 'a typo', { url, tabel: 'locks' }],
  ])('rejects `%s` for %s', (option, _, options) => {
    expect(catchError(options)).toMatchObject({ code: 'LOCK_OPTIONS', option });
  });

  it('verifies certificates unless `tls` turns that off', async () => {
    expect(await getTls({ url })).toBeUndefined();
    expect(await getTls({ url: `${url}?tls=true` })).toEqual({ rejectUnauthorized: true });
    expect(await getTls({ url, tls: { ca: 'ca' } })).toEqual({ ca: 'ca', rejectUnauthorized: true });
    expect(await getTls({ url, tls: { rejectUnauthorized: false } })).toEqual({ rejectUnauthorized: false });
  });

  it("lets an option override the URL's value, unless the option is undefined", async () => {
    expect(await getTls({ url: `${url}?tls=true`, tls: false })).toBeUndefined();
    expect(await getTls({ url: `${url}?tls=true`, tls: undefined })).toBeDefined();
  });

  it('owns its connections only with a URL', () => {
    expect(cassandra({ url }).ownsConnections).toBe(true);
    expect(cassandra({ client: createClient({ keyspace: 'shop' }) }).ownsConnections).toBeFalsy();
  });
});

describe('lockTableCql()', () => {
  it('returns the statement that the docs show', async () => {
    const page = await readFile('docs/backends/cassandra.md', 'utf8');
    expect(page.replaceAll('\n  ', ' ')).toContain(`\n${lockTableCql('shop')};\n`);
  });

  it('quotes both names, and rejects anything but a plain identifier', () => {
    expect(lockTableCql('Shop', 'table')).toContain(' "Shop"."table" ');
    expect(() => lockTableCql('shop', 'a"b')).toThrow('Option `table` must consist of');
  });
});
