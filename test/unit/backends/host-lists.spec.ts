import { loadBackend } from '../../../lib/backends/backend.loader.js';
import { parseServerUrl } from '../../../lib/backends/sql/config/sql.url.js';
import { postgres } from '../../../lib/backends/sql/postgres/index.js';
import { zookeeper } from '../../../lib/backends/zookeeper/index.js';

// These tests only parse URLs. A backend does not connect before its first request.

const SINGLE_HOST = /^(?!.*canary).*has several hosts.*a single host.*the writer/;

describe.each(['postgres', 'postgresql', 'mysql', 'mariadb'])('a %s:// URL', (scheme) => {
  it.each([
    'a:5432,b:5432/shop',
    'a,b/shop',
    'a,b:5432/shop',
    'a:5432,b/shop',
    'a%2Cb/shop',
    '[fd00::1]:5432,[fd00::2]:5432/shop',
    'a,b/shop?target_session_attrs=read-write',
    'a:5432,b:5432/shop?target_session_attrs=read-write',
    '/shop?host=a,b&port=5432,5433',
  ])('with the hosts %s is refused', async (address) => {
    for (const url of [`${scheme}://${address}`, `${scheme}://app:canary@${address}`]) {
      await expect(loadBackend(url)).rejects.toThrow(SINGLE_HOST);
    }
  });

  it('may have a comma in its password and its database', () => {
    const { driverOptions } = parseServerUrl(`${scheme}://app:a,b@db/c,d`)!;
    expect(driverOptions).toMatchObject({ host: 'db', password: 'a,b', database: 'c,d' });
  });

  it('gets the advice about encoding if the comma is in a password with a slash', () => {
    expect(() => parseServerUrl(`${scheme}://app:a,b/c@db/shop`)).toThrow('Percent-encode');
  });
});

describe('PostgreSQL', () => {
  it('accepts a socket path with a comma', () => {
    expect(parseServerUrl('postgres:///shop?host=/run/a,b')?.driverOptions).toMatchObject({ host: '/run/a,b' });
  });

  it('explains why a `listen` URL with several hosts and ports is invalid', () => {
    expect(() => postgres({ url: 'postgres://db/shop', listen: 'postgres://a:1,b:2/shop' })).toThrow(SINGLE_HOST);
  });
});

describe('the chroot of a ZooKeeper URL', () => {
  function getWarnings(address: string): string[] {
    const warnings: string[] = [];
    zookeeper({ url: `zookeeper://app:canary@${address}`, onWarning: (message) => warnings.push(message) });
    return warnings;
  }

  it.each(['a/shop,b/shop', 'a:2181/shop,b:2181', 'a/,b/', 'a,b/shop,c/shop'])('causes a warning in %s', (address) => {
    expect(getWarnings(address)).toEqual([expect.stringMatching(/^(?!.*canary)The chroot .* after the last host/)]);
  });

  it.each(['a,b/shop', 'a,b'])('causes no warning in %s', (address) => {
    expect(getWarnings(address)).toEqual([]);
  });
});
