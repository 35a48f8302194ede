import { inspect } from 'node:util';
import { parseServerUrl } from '../../../../lib/backends/sql/config/sql.url.js';
import { mysql } from '../../../../lib/backends/sql/mysql/index.js';
import { postgres } from '../../../../lib/backends/sql/postgres/index.js';

const PLAIN = { engine: 'postgres', host: 'db', database: 'x' };

describe('parseServerUrl()', () => {
  it.each([
    ['postgres://db/shop', { engine: 'postgres', host: 'db', database: 'shop' }],
    ['postgresql://u@db:5433/shop', { engine: 'postgres', host: 'db', port: 5433, user: 'u', database: 'shop' }],
    ['mysql://u:p%40ss@db/shop', { engine: 'mysql', host: 'db', user: 'u', password: 'p@ss', database: 'shop' }],
    ['mariadb://[::1]/a%20b', { engine: 'mysql', host: '::1', database: 'a b' }],
    ['postgres://db/x?sslmode=require', { ...PLAIN, ssl: { rejectUnauthorized: true } }],
    ['postgres://db/x?sslmode=no-verify', { ...PLAIN, ssl: { rejectUnauthorized: false } }],
    ['postgres://db/x?sslmode=disable', { ...PLAIN, ssl: false }],
    ['postgres://db/x?application_name=shop', { ...PLAIN, application_name: 'shop' }],
    ['postgres://db/x?channel_binding=require', { ...PLAIN, enableChannelBinding: true }],
  ])('parses %s', (url, { engine, ...driverOptions }) => {
    expect(parseServerUrl(url)).toEqual({ engine, driverOptions, backendOptions: {} });
  });

  it.each(['sslmode=verify-full', 'ssl-mode=REQUIRED', 'sslaccept=strict', 'socket=/run/db.sock&sslmode=disable'])(
    'accepts `enableCleartextPlugin=true` with %s',
    (transport) => {
      const parsed = parseServerUrl(`mysql://db/x?enableCleartextPlugin=true&${transport}`);
      expect(parsed?.driverOptions).toMatchObject({ enableCleartextPlugin: true });
    },
  );

  it.each(['', 'sslmode=disable', 'ssl-mode=disabled', 'sslpassword=x', 'socket=', 'socket=()', 'prefer_socket=true'])(
    'refuses `enableCleartextPlugin=true` with %p',
    (transport) => {
      const url = `mysql://localhost/x?enableCleartextPlugin=true&${transport}`;
      expect(() => parseServerUrl(url)).toThrow('needs TLS or a Unix socket');
    },
  );

  it('accepts `enableCleartextPlugin=false` without TLS', () => {
    expect(parseServerUrl('mysql://db/x?enableCleartextPlugin=false')).toEqual(parseServerUrl('mysql://db/x'));
  });

  it('reads backend options from the query', () => {
    const url = 'postgres://db/x?table=t&schema=s&createTable=true&poolSize=7&listen=false';
    expect(parseServerUrl(url)?.backendOptions).toEqual({
      table: 't',
      schema: 's',
      createTable: true,
      poolSize: 7,
      listen: false,
    });
  });

  it.each([
    'postgres://u:canary@db',
    'postgres://u:canary@db:5432',
    'postgres://u:canary@db:5432/',
    ' POSTGRESQL://u:canary@db\r\n',
    'postgres://u:canary@db?sslmode=require',
    'postgres://u:canary@db/?dbname=canary',
    'postgres://[::1]',
    'postgres://u:canary@/?host=/run/postgresql',
    'mysql://u:canary@db:3306',
    'mariadb://db/',
  ])('says that %j has no database', (url) => {
    expect(() => parseServerUrl(url)).toThrow(/has no database\. .*after the host/);
    expect(() => parseServerUrl(url)).not.toThrow('canary');
  });

  it.each([
    ['postgres://u:12?canary@db/shop', 'Percent-encode'],
    ['postgres://u:12#canary@db', 'Percent-encode'],
    ['postgres://db:5432:shop', 'not a valid database URL'],
    ['postgres://', 'not a valid database URL'],
  ])('names another cause for %s', (url, cause) => {
    expect(() => parseServerUrl(url)).toThrow(cause);
  });

  it.each(['sqlite:x.db', 'redis://h', 'x', ''])('returns undefined for %p', (url) => {
    expect(parseServerUrl(url)).toBeUndefined();
  });

  it.each([
    ['postgres://canary@db', 'url'],
    ['postgres:///canary', 'url'],
    ['postgres://canary:x@db/a/b', 'url'],
    ['postgres://canary@db/x#y', 'url'],
    ['postgres://db:canary/x', 'url'],
    ['mysql://u:%canary@db/x', 'url'],
    ['mysql://db/x?application_name=canary', 'application_name'],
    ['postgres://db/x?canry=1', 'canry'],
    ['postgres://db/x?sslmode=canary', 'sslmode'],
    ['postgres://db/x?createTable=canary', 'createTable'],
    ['postgres://db/x?poolSize=canary', 'poolSize'],
    ['postgres://db/x?poolSize=1', 'poolSize'],
    ['postgres://db/x?listen=canary', 'listen'],
    ['postgres://db/x?schema=can.ary', 'schema'],
    ['mysql://db/x?schema=canary', 'schema'],
    ['mysql://db/x?listen=canary', 'listen'],
    ['mysql://u:canary@db/x?enableCleartextPlugin=true', 'enableCleartextPlugin'],
    ['mysql://db/x?sslmode=require&enableCleartextPlugin=canary', 'enableCleartextPlugin'],
    ['postgres://db/x?sslmode=require&enableCleartextPlugin=true', 'enableCleartextPlugin'],
  ])('rejects %s without echoing its values', (url, option) => {
    const createBackend = (): unknown => (/^(mysql|mariadb):/.test(url) ? mysql({ url }) : postgres({ url }));
    expect(createBackend).toThrow(expect.objectContaining({ code: 'LOCK_OPTIONS', option }) as Error);
    try {
      createBackend();
    } catch (error) {
      expect(inspect(error, { depth: 9, showHidden: true }).split('\n')[0]).not.toContain('canary');
    }
  });
});
