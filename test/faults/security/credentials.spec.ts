// Loaded beforehand: Jest fails where several imports at once have a module in common.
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
const deaf: (() => void)[] = [];

beforeAll(() => {
  for (const channel of Object.values(lockChannels)) deaf.push(hear<unknown>(channel, (event) => events.push(event)));
});

afterAll(() => {
  for (const stop of deaf) stop();
});

async function tryAll(urls: readonly string[]): Promise<Tried[]> {
  return await Promise.all(urls.map(async (url) => ({ name: url, seen: await attempt(url, recorder) })));
}

function errorsOf(tried: readonly Tried[]): unknown[] {
  return tried.flatMap(({ seen }) => Object.values(seen)).filter((value) => value instanceof Error);
}

describe('a credential in the URL of a store never shows', () => {
  it(`in ${MALFORMED.length} URLs that are refused when they are read`, async () => {
    const tried = await tryAll(MALFORMED);
    expect(tried.filter(({ seen }) => !isLockError(seen['backend'])).map(({ name }) => name)).toEqual([]);
    expect(leaksOf(tried)).toEqual([]);
  });

  it(`in ${WELL_FORMED.length} URLs of stores where nobody listens`, async () => {
    const [redis = 0, postgres = 0, mariadb = 0, zookeeper = 0] = await freePorts(4);
    await expectRefusals({ redis, postgres, mariadb, zookeeper });
  });

  it(`in ${WELL_FORMED.length} URLs of stores that refuse the credentials`, async () => {
    const servers = await startTogether<{ readonly port: number; stop(): Promise<void> }>([
      ...[startRedis(), startPostgres(), startMariadb(), startGuardedZookeeper()],
    ]);
    try {
      const [redis = 0, postgres = 0, mariadb = 0, zookeeper = 0] = servers.map(({ port }) => port);
      await expectRefusals({ redis, postgres, mariadb, zookeeper });
    } finally {
      await stopAll(servers);
    }
  }, 120_000);

  it('in what was logged and in the events of all these attempts', () => {
    expect(recorder.written.length).toBeGreaterThan(WELL_FORMED.length);
    expect(events.length).toBeGreaterThan(WELL_FORMED.length);
    expect([...recorder.told, ...recorder.written, ...events].flatMap((one) => spills(one))).toEqual([]);
  });
});

async function expectRefusals(ports: Ports): Promise<void> {
  const tried = await tryAll(WELL_FORMED.map((shape) => shape(ports)));
  // Each was tried in earnest: by hand and by an application.
  expect(tried.filter(({ seen }) => !isLockError(seen['ping']) || !isLockError(seen['acquire']))).toEqual([]);
  expect(errorsOf(tried).length).toBeGreaterThan(5 * tried.length);
  expect(leaksOf(tried)).toEqual([]);
}
