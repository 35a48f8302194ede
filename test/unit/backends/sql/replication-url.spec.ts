import { DataSource } from 'typeorm';
import { typeorm, type TypeOrmOptions } from '../../../../lib/backends/typeorm/index.js';
import { WARNINGS } from '../../../../lib/core/warnings/warning-catalogue.js';
import { captureWarnings } from '../../../support/capture-warnings.js';

// A backend does not connect before its first request.

const MASTER = { host: 'primary', username: 'app', password: 'canary', database: 'shop' };

describe.each([
  ['postgres', 5432],
  ['mysql', 3306],
  ['mariadb', 3306],
] as const)('a %s DataSource with `replication`', (type, port) => {
  const warnings = captureWarnings();

  function open(address: string | undefined, master: object, options: Pick<TypeOrmOptions, 'onWarning'> = {}): void {
    const url = address && `${type}://other:canary@${address}`;
    const dataSource = new DataSource({ type, ...(url && { url }), replication: { master, slaves: [] } });
    typeorm({ dataSource, ...options });
  }

  it.each([
    ['host', 'old/shop'],
    ['port', 'primary:1/shop'],
    ['database', 'primary/old'],
  ])('warns if its `url` has another %s than the master', (_part, address) => {
    open(address, MASTER);
    expect(warnings).toEqual([expect.stringMatching(/^NESTJS_LOCKED_SQL .*`replication.master`.*stop the old/)]);
    expect(warnings[0]).not.toContain('canary');
  });

  it.each<[string, string | undefined, object]>([
    ['it has no `url`', undefined, MASTER],
    ['only the user differs', 'primary/shop', MASTER],
    ['only the `url` names the default port', `primary:${port}/shop?ssl=true`, MASTER],
    ['only the master names the default port', 'primary/shop', { ...MASTER, port }],
    ['the port of the master is a string', 'primary:1/shop', { ...MASTER, port: '1' }],
    ['only the spelling differs', 'PRIMARY/my%20shop', { ...MASTER, database: 'my shop' }],
    ['both name one IPv6 address', '[::1]/shop', { ...MASTER, host: '::1' }],
    ["the master's own `url` replaces it", 'old/shop', { url: `${type}://primary/shop` }],
  ])('does not warn if %s', (_case, address, master) => {
    open(address, master);
    expect(warnings).toEqual([]);
  });

  it('passes the warning to `onWarning`, as a notice that `strict` accepts', () => {
    const received: string[] = [];
    open('old/shop', MASTER, { onWarning: (message) => received.push(message) });
    expect([received.length, warnings]).toEqual([1, []]);
    expect(WARNINGS['sql-replication-url']).toBe('notice');
  });
});
