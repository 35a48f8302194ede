// Preloaded because Jest fails when concurrent dynamic imports share a module.
import '../../../lib/backends/sql/mysql/index.js';
import '../../../lib/backends/sql/postgres/index.js';
import { freePorts } from '../../../sample-app/demos/flash-sale/free-ports.js';
import { lockChannels } from '../../../lib/core/index.js';
import { isLockError } from '../../../lib/core/contract/errors.js';
import { hear } from '../../support/hear.js';
import { startRedis } from '../../support/servers/redis-server.js';
import { startMariadb, startPostgres } from '../../support/servers/sql-server.js';
import { stopAll, startTogether } from '../../support/servers/start-together.js';
import { attempt, leaksOf, type Tried } from '../../integration/security/attempt.js';
import { spills } from '../../integration/security/canary.js';
import { MALFORMED, type Ports, WELL_FORMED } from '../../integration/security/credential-shapes.js';
import { LogRecorder } from '../../integration/security/log.recorder.js';
import { startGuardedZookeeper } from '../../integration/security/guarded.zookeeper.js';

const recorder = new LogRecorder();
const events: unknown[] = [];
const unsubscribers: (() => void)[] = [];

beforeAll(() => {
  for (const channel of Object.values(lockChannels))
    unsubscribers.push(hear<unknown>(channel, (event) => events.push(event)));
});

afterAll(() => {
  for (const unsubscribe of unsubscribers) unsubscribe();
});

async function tryAll(urls: readonly string[]): Promise<Tried[]> {
  return await Promise.all(urls.map(async (url) => ({ name: url, seen: await attempt(url, recorder) })));
}

function collectErrors(attempts: readonly Tried[]): unknown[] {
  return attempts.flatMap(({ seen }) => Object.values(seen)).filter((value) => value instanceof Error);
}

describe('credentials in a backend URL are never exposed', () => {
  it(`for ${MALFORMED.length} malformed URLs`, async () => {
    const attempts = await tryAll(MALFORMED);
    expect(attempts.filter(({ seen }) => !isLockError(seen['backend'])).map(({ name }) => name)).toEqual([]);
    expect(leaksOf(attempts)).toEqual([]);
  });

  it(`for ${WELL_FORMED.length} URLs of closed ports`, async () => {
    const [redis = 0, postgres = 0, mariadb = 0, zookeeper = 0] = await freePorts(4);
    await expectFailuresWithoutLeaks({ redis, postgres, mariadb, zookeeper });
  });

  it(`for ${WELL_FORMED.length} URLs of servers that reject the credentials`, async () => {
    const servers = await startTogether<{ readonly port: number; stop(): Promise<void> }>([
      ...[startRedis(), startPostgres(), startMariadb(), startGuardedZookeeper()],
    ]);
    try {
      const [redis = 0, postgres = 0, mariadb = 0, zookeeper = 0] = servers.map(({ port }) => port);
      await expectFailuresWithoutLeaks({ redis, postgres, mariadb, zookeeper });
    } finally {
      await stopAll(servers);
    }
  }, 120_000);

  it('in the logs and events of all these attempts', () => {
    expect(recorder.written.length).toBeGreaterThan(WELL_FORMED.length);
    expect(events.length).toBeGreaterThan(WELL_FORMED.length);
    expect([...recorder.told, ...recorder.written, ...events].flatMap((entry) => spills(entry))).toEqual([]);
  });
});

async function expectFailuresWithoutLeaks(ports: Ports): Promise<void> {
  const attempts = await tryAll(WELL_FORMED.map((shape) => shape(ports)));
  // Verify that every URL was really used, both by a `Locker` and by a Nest application.
  expect(attempts.filter(({ seen }) => !isLockError(seen['ping']) || !isLockError(seen['acquire']))).toEqual([]);
  expect(collectErrors(attempts).length).toBeGreaterThan(5 * attempts.length);
  expect(leaksOf(attempts)).toEqual([]);
}
