import { redis } from '../../../../lib/backends/redis/index.js';
import { Locker } from '../../../../lib/core/index.js';
import { RedisFixture } from '../../../support/fixtures/redis.fixture.js';

describe('a Redis user that is restricted to one namespace', () => {
  let fixture: RedisFixture;
  let locks: Locker;

  beforeAll(async () => {
    fixture = await RedisFixture.start();
    const patterns = ['~lock:shop:*', '~nestjs-locked:*lock:shop:*'];
    await fixture.admin.call('ACL', 'SETUSER', 'tenant', 'on', '>pw', ...patterns, '&*', '+@all');
    const url = Object.assign(new URL(fixture.server.url), { username: 'tenant', password: 'pw' }).href;
    locks = new Locker(redis({ url }), { namespace: 'shop' });
    await locks.acquire('held');
  });
  afterAll(async () => {
    await locks.close({ drain: 0 });
    await fixture.stop();
  });

  test.each([
    ['~lock:*', undefined, '~lock:* ~nestjs-locked:*'],
    ['~shop:*', 'shop', '~lock:shop:* ~nestjs-locked:*lock:shop:*'],
    ['~lock:shop:* ~nestjs-locked:*lock:shop:*', 'blog', '~lock:blog:* ~nestjs-locked:*lock:blog:*'],
  ])('with %s and the namespace %s is warned at startup to allow %s', async (patterns, namespace, needed) => {
    const start = async (allowed: string) => {
      await fixture.admin.call('ACL', 'SETUSER', 'app', 'reset', 'on', '>pw', ...allowed.split(' '), '&*', '+@all');
      const url = Object.assign(new URL(fixture.server.url), { username: 'app', password: 'pw' }).href;
      const warnings: string[] = [];
      const locker = new Locker(redis({ url, onWarning: (text) => warnings.push(text) }), { namespace });
      await locker.ping();
      await locker.ping();
      const canLock = await locker.using('b', () => true).catch(() => false);
      await locker.close();
      return { warnings, canLock };
    };
    expect(await start(patterns)).toEqual({ warnings: [expect.stringContaining(`\`${needed}\``)], canLock: false });
    expect(await start(needed)).toEqual({ warnings: [], canLock: true });
  });

  test('still starts, with a warning, if it is denied a command', async () => {
    const rules = ['~lock:shop:*', '~nestjs-locked:*lock:shop:*', '&*', '+@all', '-zadd'];
    await fixture.admin.call('ACL', 'SETUSER', 'no-queue', 'on', '>pw', ...rules);
    const url = Object.assign(new URL(fixture.server.url), { username: 'no-queue', password: 'pw' }).href;
    const warnings: string[] = [];
    const locker = new Locker(redis({ url, onWarning: (text) => warnings.push(text) }), { namespace: 'shop' });
    await locker.ping();
    await locker.close();
    expect(warnings).toEqual([expect.stringContaining('not allowed to run zadd')]);
  });

  // Redis rejects a whole script if one of its keys is denied, and operations of the same tick share a script.
  test('can lock in the same tick in which heartbeats and other namespaces are denied', async () => {
    const [list, , result] = await Promise.all([
      locks.list(),
      locks.backend.inspect?.('other:a').catch(() => undefined),
      locks.using('a', { wait: 0 }, () => 'done'),
    ]);
    expect(result).toBe('done');
    // The list may also show the concurrent call.
    expect(list.locks.filter(({ key }) => key !== 'shop:a')).toMatchObject([{ key: 'shop:held', state: 'held' }]);
    expect(list.gaps).toMatchObject([{ code: 'noHeartbeats' }]);
  });

  test('can read a job record in the same tick in which heartbeats are denied', async () => {
    const [, status] = await Promise.all([locks.list(), locks.jobStatus('report')]);
    expect(status.overdueMs).toBe(0);
  });

  test('can list locks with the pattern that SECURITY.md names', async () => {
    await fixture.admin.call('ACL', 'SETUSER', 'tenant', '~nestjs-locked:*lock:nestjs-locked#*');
    expect((await locks.list()).gaps.map(({ code }) => code)).not.toContain('noHeartbeats');
  });
});
