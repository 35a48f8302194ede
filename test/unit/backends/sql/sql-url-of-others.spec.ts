import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseServerUrl } from '../../../../lib/backends/sql/config/sql.url.js';

const POSTGRES = { engine: 'postgres', host: 'db', database: 'x' };
const MYSQL = { engine: 'mysql', host: 'db', database: 'x' };
const UNCHECKED = { rejectUnauthorized: false };
const AUTHORITY = { rejectUnauthorized: true };
const NAME = { rejectUnauthorized: true, verifyIdentity: true };
/** What pg is given where an authority of the user's own vouches for the server: then the name may differ. */
const ANY_NAME = { rejectUnauthorized: true, checkServerIdentity: expect.any(Function) as unknown };

const POOL = 'connection_limit=1&pool_timeout=20&connect_timeout=10&socket_timeout=9&statement_cache_size=0';

describe('URLs that are written for others', () => {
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
    ['postgres://db/x?sslmode=prefer', { ...POSTGRES, ssl: AUTHORITY }],
    ['postgres://db/x?sslmode=require&uselibpqcompat=true', { ...POSTGRES, ssl: UNCHECKED }],
    [`postgres://db/x?sslmode=verify-ca&sslrootcert=${pem}`, { ...POSTGRES, ssl: { ...ANY_NAME, ca: content } }],
    [`postgres://db/x?sslmode=verify-full&sslrootcert=${pem}`, { ...POSTGRES, ssl: { ...AUTHORITY, ca: content } }],
    [
      `postgres://db/x?sslcert=${pem}&sslkey=${pem}`,
      { ...POSTGRES, ssl: { ...AUTHORITY, cert: content, key: content } },
    ],
    // MySQL
    ['mysql://db/x?ssl-mode=DISABLED', { ...MYSQL, ssl: false }],
    ['mysql://db/x?ssl-mode=REQUIRED', { ...MYSQL, ssl: UNCHECKED }],
    ['mysql://db/x?ssl-mode=verify_ca', { ...MYSQL, ssl: AUTHORITY }],
    ['mysql://db/x?ssl-mode=VERIFY_IDENTITY', { ...MYSQL, ssl: NAME }],
    [`mysql://db/x?ssl-mode=REQUIRED&ssl-ca=${pem}`, { ...MYSQL, ssl: { ...AUTHORITY, ca: content } }],
    // Prisma
    [`postgres://db/x?pgbouncer=true&${POOL}`, POSTGRES],
    [`mysql://db/x?${POOL}`, MYSQL],
    [
      'mysql://u@localhost/x?socket=(/tmp/my.sock)',
      { engine: 'mysql', socketPath: '/tmp/my.sock', user: 'u', database: 'x' },
    ],
    ['mysql://db/x?sslaccept=strict', { ...MYSQL, ssl: NAME }],
    ['postgres://db/x?sslmode=require&sslaccept=accept_invalid_certs', { ...POSTGRES, ssl: UNCHECKED }],
    ['postgres://db/x?sslmode=verify-full&sslaccept=accept_invalid_certs', { ...POSTGRES, ssl: AUTHORITY }],
    [`mysql://db/x?sslcert=${pem}`, { ...MYSQL, ssl: { ...AUTHORITY, ca: content } }],
    [
      `mysql://db/x?sslidentity=${pem}&sslpassword=secret`,
      { ...MYSQL, ssl: { ...AUTHORITY, pfx: content, passphrase: 'secret' } },
    ],
  ])('%s', (url, { engine, ...way }) => {
    expect(parseServerUrl(url)).toEqual({ engine, way, own: {} });
  });

  it('the schema of Prisma is that of the lock table', () => {
    expect(parseServerUrl('postgres://db/x?schema=public&connection_limit=1')?.backendOptions).toEqual({
      schema: 'public',
    });
  });

  it.each([
    ['what nobody can check by an address', 'mysql://10.0.0.1/x?sslmode=verify-full', 'url'],
    ['TLS that is turned off and asked for', 'postgres://db/x?sslmode=disable&sslaccept=strict', 'sslmode'],
    ['TLS in two words', 'mysql://db/x?sslmode=no-verify&ssl-mode=VERIFY_IDENTITY', 'ssl-mode'],
    ['an authority that is not there', 'postgres://db/x?sslrootcert=/nowhere/canary.pem', 'sslrootcert'],
    ['a word of others', 'mysql://db/x?ssl-mode=canary', 'ssl-mode'],
    ['a port that is none', 'postgres://db/x?port=canary', 'port'],
    ['a parameter of the other engine', 'postgres://db/x?ssl-mode=REQUIRED', 'ssl-mode'],
    ['no host at all', 'postgres://u:canary@/x', 'url'],
  ])('%s is refused', (_what, url, option) => {
    expect(() => parseServerUrl(url)).toThrow(expect.objectContaining({ code: 'LOCK_OPTIONS', option }) as Error);
    expect(() => parseServerUrl(url)).not.toThrow(/canary/);
  });
});
