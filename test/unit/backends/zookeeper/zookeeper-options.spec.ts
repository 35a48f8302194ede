import { inspect } from 'node:util';
import { zookeeper, type ZookeeperLockOptions } from '../../../../lib/backends/zookeeper/index.js';
import { parseZookeeperUrl } from '../../../../lib/backends/zookeeper/zookeeper.url.js';
import { Locker } from '../../../../lib/core/index.js';
import { allowWarnings } from '../../../support/allow-warnings.js';
import { realProcess } from '../../../support/core/fixture.js';
import { refusalOf } from '../../../support/refusal-of.js';

allowWarnings(/^NESTJS_LOCKED_ZOOKEEPER .* contains a comma/);

const LOOPBACK = { host: '127.0.0.1', port: 2181 };

describe('parseZookeeperUrl()', () => {
  it.each([
    ['zookeeper://127.0.0.1', { servers: [LOOPBACK], chroot: '' }],
    ['ZOOKEEPER://127.0.0.1:2181/', { servers: [LOOPBACK], chroot: '' }],
    ['zookeeper://127.0.0.1/a/b//', { servers: [LOOPBACK], chroot: '/a/b' }],
    [
      'zookeeper://one:1,two,[fd00::1]:3/shop?session=4s',
      {
        servers: [
          { host: 'one', port: 1 },
          { host: 'two', port: 2181 },
          { host: 'fd00::1', port: 3 },
        ],
        chroot: '/shop',
        session: '4s',
      },
    ],
    ['zookeeper://u%3A:p%40ss@127.0.0.1', { servers: [LOOPBACK], chroot: '', credentials: 'u::p@ss' }],
  ])('parses %s', (url, target) => {
    expect(parseZookeeperUrl(url)).toEqual(target);
  });

  it.each([
    'zookeeper://canary@one',
    'zookeeper://u:canary@',
    'zookeeper://u:canary@one:99999',
    'zookeeper://u:canary@one,,two',
    'zookeeper://u:canary@one/..',
    'zookeeper://u:canary@one/a//b',
    'zookeeper://u:canary@one/ä',
    'zookeeper://u:canary@one?sesion=4s',
    'zookeeper://u:canary@one#x',
    'zookeeper://u:%canary@one',
    'canary',
  ])('rejects %s without echoing credentials', (url) => {
    expect(getError({ url })).toMatchObject({ code: 'LOCK_OPTIONS', option: 'url' });
    expect(inspect(getError({ url }), { depth: 9, showHidden: true }).split('\n')[0]).not.toContain('canary');
  });
});

describe('a ZooKeeper password that is not percent-encoded', () => {
  it.each([
    'canary@canary',
    'canary/canary',
    '/canary',
    '123//canary',
    'canary@canary:canary/canary',
    'canary@canary#canary',
    'canary@canary?canary',
    '123/canary?canary',
    '123/canary?session=canary',
  ])('%s gets a hint, and is not echoed', (password) => {
    const error = getError({ url: `zookeeper://app:${password}@127.0.0.1:2181/shop` });
    expect(error).toMatchObject({ code: 'LOCK_OPTIONS', option: 'url' });
    expect((error as Error).message).toMatch(/Percent-encode.*password.*%40.*%2F/);
    expect(inspect(error, { depth: 9, showHidden: true })).not.toContain('canary');
    expect(parseZookeeperUrl(`zookeeper://app:${encodeURIComponent(password)}@127.0.0.1:2181/shop`)).toEqual({
      servers: [LOOPBACK],
      chroot: '/shop',
      credentials: `app:${password}`,
    });
  });

  it('gets a hint for a raw %, and is not echoed', () => {
    const error = getError({ url: 'zookeeper://app:100%canary@127.0.0.1' });
    expect((error as Error).message).toContain('Write a literal % as %25');
    expect(inspect(error, { depth: 9, showHidden: true })).not.toContain('canary');
  });

  it('is not blamed for an unknown query parameter', () => {
    const { message } = getError({ url: 'zookeeper://app:secret@127.0.0.1?sesion=4s' }) as Error;
    expect(message).toContain('unknown query parameter "sesion"');
    expect(message).not.toMatch(/percent-encode/i);
  });
});

describe('zookeeper() options', () => {
  const url = 'zookeeper://127.0.0.1';
  const environment = process.env['NODE_ENV'];
  afterEach(() => {
    process.env['NODE_ENV'] = environment;
  });

  it.each([
    ['url', { url: 1 }],
    ['sesion', { sesion: 4_000 }],
    ['session', { session: '100ms' }],
    ['session', { session: '11m' }],
    ['session', { url: `${url}?session=x` }],
    ['root', { root: 'locks' }],
    ['root', { root: 1 }],
    ['root', { root: '/a b' }],
    ['pathOf', { pathOf: '/a' }],
    ['recipe', { recipe: 'semaphore', root: '/other' }],
    ['recipe', { recipe: 'read-write-lock' }],
    ['access', { access: 'all' }],
    ['access', { access: 'creator' }],
    ['containers', { containers: 1 }],
    ['onWarning', { onWarning: true }],
  ])('rejects an invalid %s: %j', (option, invalid) => {
    expect(getError({ url, ...invalid })).toMatchObject({ code: 'LOCK_OPTIONS', option });
  });

  it('says that the path for another recipe moves the locks', () => {
    const message = expect.stringMatching(/`root` or `pathOf`.*stop the old processes first/);
    expect(getError({ url, recipe: 'read-write-lock' })).toMatchObject({ message });
  });

  it('rejects a session timeout below two seconds in production', () => {
    expect(getError({ url, session: '1s' })).toBeUndefined();
    process.env['NODE_ENV'] = 'production';
    expect(getError({ url, session: '1999ms' })).toMatchObject({ option: 'session' });
    expect(getError({ url, session: '2s' })).toBeUndefined();
  });

  it('emits a process warning if `onWarning` is not set', async () => {
    const warned = new Promise((resolve) => {
      realProcess().on('warning', function onWarning(warning: Error) {
        if (warning.name !== 'LockWarning') return;
        realProcess().off('warning', onWarning);
        resolve(warning);
      });
    });
    zookeeper({ url: 'zookeeper://one/shop,two/shop' });
    expect(await warned).toMatchObject({
      code: 'NESTJS_LOCKED_ZOOKEEPER',
      message: expect.stringContaining('contains a comma') as string,
    });
  });

  it('refuses hosts in the chroot before it connects', async () => {
    const locker = new Locker(zookeeper({ url: 'zookeeper://127.0.0.1:1/shop,127.0.0.1:2/shop' }));
    await expect(locker.ping()).rejects.toMatchObject(refusalOf('zookeeper-hosts-in-chroot'));
    await expect(locker.acquire('order')).rejects.toMatchObject(refusalOf('zookeeper-hosts-in-chroot'));
    await locker.close();
  });

  it('does not expose credentials when the backend is inspected or serialised', () => {
    const backend = zookeeper({ url: 'zookeeper://user:canary@127.0.0.1' });
    expect(inspect(backend, { depth: 9, showHidden: true })).not.toContain('canary');
    expect(JSON.stringify(backend)).not.toContain('canary');
  });
});

function getError(options: unknown): unknown {
  try {
    zookeeper(options as ZookeeperLockOptions);
    return undefined;
  } catch (error) {
    return error;
  }
}
