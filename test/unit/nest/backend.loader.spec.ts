import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { type AddressInfo, connect, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { inspect } from 'node:util';
import { loadBackend } from '../../../lib/backends/backend.loader.js';

describe('loadBackend', () => {
  it('creates a backend from a URL', async () => {
    expect(await loadBackend('memory:')).toMatchObject({ name: 'memory' });
    const folder = await mkdtemp(join(tmpdir(), 'locks-'));
    const sqlite = await loadBackend(`sqlite:${join(folder, 'locks.db')}`);
    expect(sqlite.name).toBe('sqlite');
    await sqlite.close?.();
    await rm(folder, { recursive: true });
  });

  it.each([
    'memcached://user:hunter2@cache/0',
    'redis+unix://:hunter2@cache',
    'redis://user:hunter2@cache/shop',
    'rediss+sentinel://:hunter2@cache',
    'redis+cluster://user:hunter2@cache/0',
    'postgres://user:hunter2@db',
    'postgres://user:hunter2@db/shop?tabel=x',
    'postgres://user:hunter2@db:port/shop',
    'mysql://user:%hunter2@db/shop',
    'mariadb://user:hunter2@db/shop?schema=x',
    'zookeeper://hunter2@one,two/locks',
    'memory://hunter2',
    'memory:?password=hunter2',
    'sqlite://hunter2@host/locks.db',
    'hunter2',
    '',
    'constructor:hunter2',
    '__proto__:hunter2',
  ])('rejects %p without exposing the password', async (url) => {
    const error: unknown = await loadBackend(url).catch((caught: unknown) => caught);
    expect(error).toMatchObject({ code: 'LOCK_OPTIONS' });
    expect(inspect(error, { depth: Infinity, showHidden: true })).not.toContain('hunter2');
  });

  it('lists the supported schemes when the scheme is unknown', async () => {
    const loading = loadBackend('memcached://cache');
    await expect(loading).rejects.toThrow(
      "has the unsupported URL scheme 'memcached:'. Use a URL that starts with one of: memory:, sqlite:, postgres:",
    );
  });

  it.each(['redis', 'rediss', 'redis+sentinel', 'redis+cluster'])('loads %s:// without connecting', async (scheme) => {
    const server = createServer((socket) => socket.destroy());
    let connections = 0;
    server.on('connection', () => connections++);
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const { port } = server.address() as AddressInfo;
    const path = scheme.endsWith('sentinel') ? '/shop' : '';
    const backend = await loadBackend(`${scheme}://127.0.0.1:${String(port)}${path}`);
    expect(backend.name).toBe('redis');
    await setImmediate();
    // The server accepts connections in order, so a connection from the backend would be counted before the probe.
    const probe = connect(port, '127.0.0.1');
    await once(probe, 'close');
    expect(connections).toBe(1);
    await backend.close?.();
    server.close();
  });
});
