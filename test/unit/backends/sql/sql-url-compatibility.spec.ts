import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseServerUrl } from '../../../../lib/backends/sql/config/sql.url.js';

const POSTGRES = { engine: 'postgres', host: 'db', database: 'x' };
const MYSQL = { engine: 'mysql', host: 'db', database: 'x' };
const NO_VERIFY = { rejectUnauthorized: false };
const VERIFY_CA = { rejectUnauthorized: true };
const VERIFY_IDENTITY = { rejectUnauthorized: true, verifyIdentity: true };
/** The pg options for `verify-ca` with a custom CA: the certificate is verified, but the host name is not. */
const VERIFY_CA_ONLY = { rejectUnauthorized: true, checkServerIdentity: expect.any(Function) as unknown };

const PRISMA_POOL_PARAMS =
  'connection_limit=1&pool_timeout=20&connect_timeout=10&socket_timeout=9&statement_cache_size=0';

describe('database URLs written for other clients', () => {
  const folder = mkdtempSync(join(tmpdir(), 'nestjs-locked-url-'));
  const pem = join(folder, 'some.pem');
  const content = Buffer.from('a certificate, or a key');
  writeFileSync(pem, content);
  afterAll(() => {
    rmSync(folder, { recursive: true });
  });

  it.each([
    // pg and Cloud SQL
    [
      'postgresql://u:p@/x?host=/cloudsql/a:b:c',
      { engine: 'postgres', host: '/cloudsql/a:b:c', user: 'u', password: 'p', database: 'x' },
    ],
    ['postgres:///x?host=db&port=5433', { ...POSTGRES, port: 5433 }],
    ['postgres://u:p@:5433/x?host=/tmp', { ...POSTGRES, host: '/tmp', port: 5433, user: 'u', password: 'p' }],
    ['postgres://elsewhere/x?host=db', POSTGRES],
    ['postgres://db/x?options=-c%20lock_timeout%3D1', { ...POSTGRES, options: '-c lock_timeout=1' }],
    ['postgres://db/x?sslmode=prefer', { ...POSTGRES, ssl: VERIFY_CA }],
    ['postgres://db/x?sslmode=require&uselibpqcompat=true', { ...POSTGRES, ssl: NO_VERIFY }],
    [`postgres://db/x?sslmode=verify-ca&sslrootcert=${pem}`, { ...POSTGRES, ssl: { ...VERIFY_CA_ONLY, ca: content } }],
    [`postgres://db/x?sslmode=verify-full&sslrootcert=${pem}`, { ...POSTGRES, ssl: { ...VERIFY_CA, ca: content } }],
    [
      `postgres://db/x?sslcert=${pem}&sslkey=${pem}`,
      { ...POSTGRES, ssl: { ...VERIFY_CA, cert: content, key: content } },
    ],
    ['postgres://db/x?sslrootcert=system', { ...POSTGRES, ssl: VERIFY_CA }],
    ['postgres://db/x?sslrootcert=system&sslmode=verify-ca', { ...POSTGRES, ssl: VERIFY_CA }],
    ['postgres://db/x?sslrootcert=system&sslmode=no-verify', { ...POSTGRES, ssl: VERIFY_CA }],
    ['postgres://db/x?sslrootcert=system&sslaccept=accept_invalid_certs', { ...POSTGRES, ssl: VERIFY_CA }],
    [
      `postgres://db/x?sslrootcert=system&sslcert=${pem}&sslkey=${pem}`,
      { ...POSTGRES, ssl: { ...VERIFY_CA, cert: content, key: content } },
    ],
    // MySQL
    ['mysql://db/x?ssl-mode=DISABLED', { ...MYSQL, ssl: false }],
    ['mysql://db/x?ssl-mode=REQUIRED', { ...MYSQL, ssl: NO_VERIFY }],
    ['mysql://db/x?sslmode=require', { ...MYSQL, ssl: VERIFY_IDENTITY }],
    ['mysql://db/x?sslmode=prefer', { ...MYSQL, ssl: VERIFY_IDENTITY }],
    ['mysql://db/x?ssl-mode=verify_ca', { ...MYSQL, ssl: VERIFY_IDENTITY }],
    [
      `mysql://10.0.0.1/x?sslmode=verify-ca&ssl-ca=${pem}`,
      { ...MYSQL, host: '10.0.0.1', ssl: { ...VERIFY_CA, ca: content } },
    ],
    ['mysql://db/x?ssl-mode=VERIFY_IDENTITY', { ...MYSQL, ssl: VERIFY_IDENTITY }],
    [`mysql://db/x?ssl-mode=REQUIRED&ssl-ca=${pem}`, { ...MYSQL, ssl: { ...VERIFY_CA, ca: content } }],
    // Prisma
    [`postgres://db/x?pgbouncer=true&${PRISMA_POOL_PARAMS}`, POSTGRES],
    [`mysql://db/x?${PRISMA_POOL_PARAMS}`, MYSQL],
    [
      'mysql://u@localhost/x?socket=(/tmp/my.sock)',
      { engine: 'mysql', socketPath: '/tmp/my.sock', user: 'u', database: 'x' },
    ],
    ['mysql://db/x?sslaccept=strict', { ...MYSQL, ssl: VERIFY_IDENTITY }],
    ['postgres://db/x?sslmode=require&sslaccept=accept_invalid_certs', { ...POSTGRES, ssl: NO_VERIFY }],
    ['postgres://db/x?sslmode=verify-full&sslaccept=accept_invalid_certs', { ...POSTGRES, ssl: VERIFY_CA }],
    [`mysql://db/x?sslcert=${pem}`, { ...MYSQL, ssl: { ...VERIFY_CA, ca: content } }],
    [
      `mysql://db/x?sslidentity=${pem}&sslpassword=secret`,
      { ...MYSQL, ssl: { ...VERIFY_IDENTITY, pfx: content, passphrase: 'secret' } },
    ],
  ])('parses %s', (url, { engine, ...driverOptions }) => {
    expect(parseServerUrl(url)).toEqual({ engine, driverOptions, backendOptions: {} });
  });

  it("uses Prisma's `schema` parameter as the schema of the lock table", () => {
    expect(parseServerUrl('postgres://db/x?schema=public&connection_limit=1')?.backendOptions).toEqual({
      schema: 'public',
    });
  });

  it.each([
    ['host name verification for an IP address', 'mysql://10.0.0.1/x?sslmode=verify-full', 'url'],
    ['TLS that is both disabled and required', 'postgres://db/x?sslmode=disable&sslaccept=strict', 'sslmode'],
    ['the default CAs without TLS', 'postgres://db/x?sslmode=disable&sslrootcert=system', 'sslmode'],
    ['an IP address without a CA of its own', 'mysql://10.0.0.1/x?sslmode=require', 'url'],
    ['two TLS mode parameters', 'mysql://db/x?sslmode=no-verify&ssl-mode=VERIFY_IDENTITY', 'ssl-mode'],
    ['a missing CA file', 'postgres://db/x?sslrootcert=/nowhere/canary.pem', 'sslrootcert'],
    ['an unknown TLS mode', 'mysql://db/x?ssl-mode=canary', 'ssl-mode'],
    ['an invalid port', 'postgres://db/x?port=canary', 'port'],
    ['a parameter of the other engine', 'postgres://db/x?ssl-mode=REQUIRED', 'ssl-mode'],
    ['a URL without a host', 'postgres://u:canary@/x', 'url'],
  ])('rejects %s', (_case, url, option) => {
    expect(() => parseServerUrl(url)).toThrow(expect.objectContaining({ code: 'LOCK_OPTIONS', option }) as Error);
    expect(() => parseServerUrl(url)).not.toThrow(/canary/);
  });
});
