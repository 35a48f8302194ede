// A database that scales to zero sleeps after some minutes without a request.
import { jest } from '@jest/globals';
import { measureSilence, TEN_MINUTES } from '../../../support/nest/measure-silence.js';
import { DEDICATED_BACKENDS, type DedicatedBackend } from '../../../support/security/dedicated-backends.js';

jest.setTimeout(120_000);

describe('an idle process with a daily job', () => {
  let server: DedicatedBackend;

  afterEach(() => server.stop());

  it.each(['postgres', 'mariadb', 'sqlite'] as const)('sends nothing to %s for ten minutes', async (name) => {
    server = await DEDICATED_BACKENDS[name]();

    expect(await measureSilence(server.url, 'everything')).toBe(TEN_MINUTES);
  });

  it('only keeps its session on ZooKeeper for ten minutes', async () => {
    server = await DEDICATED_BACKENDS.zookeeper();
    const withDefaultSession = server.url.split('?')[0]!;

    expect(await measureSilence(withDefaultSession, 'requests')).toBe(TEN_MINUTES);
  });

  it('polls Redis every 5 s', async () => {
    server = await DEDICATED_BACKENDS.redis();

    expect(await measureSilence(server.url, 'everything')).toBeLessThanOrEqual(5_000);
  });
});
