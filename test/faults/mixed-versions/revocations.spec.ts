// The last release and the present package run in this process, with their own connections to one server.
import { jest } from '@jest/globals';
import { loadBackend } from '../../../lib/backends/backend.loader.js';
import type { Locker } from '../../../lib/core/index.js';
import { allowWarnings } from '../../support/allow-warnings.js';
import { Lockers } from '../../support/cli/lockers.js';
import { watch } from '../../support/core/fixture.js';
import { type ContendedBackend, LEASE_BASED_BACKENDS } from '../../support/fixtures/contended-backends.js';
import { untilLost } from '../../support/until-lost.js';
import { DIRECTIONS, type Version } from './fleet/fleet.js';
import { loadPresent, useReleaseLoader } from './fleet/load-package.js';

jest.setTimeout(60_000);
// Both versions notice the other copy of the package in this process.
allowWarnings(/^NESTJS_LOCKED_COPIES /);

const loaders = { released: useReleaseLoader(), present: loadPresent };

describe.each(['redis', 'postgres'] as const)('in a mixed fleet on %s', (name) => {
  let server: ContendedBackend;
  let apps: Record<Version, Locker>;
  let operators: Record<Version, Locker>;

  async function open(version: Version): Promise<Locker> {
    const core = await loaders[version]('core');
    return new core.Locker(await loadBackend(server.url));
  }

  beforeAll(async () => {
    server = await LEASE_BASED_BACKENDS[name]();
    apps = { released: await open('released'), present: await open('present') };
    operators = { released: await open('released'), present: await open('present') };
  }, 120_000);
  afterAll(async () => {
    const lockers = [...Object.values(apps), ...Object.values(operators)];
    await Promise.all(lockers.map((locker) => locker.close({ drain: 0 })));
    await server.stop();
  });

  async function findId(operator: Locker, key: string): Promise<string> {
    return (await Lockers.untilVisible(operator, key)).holders[0]!.id;
  }

  describe.each([{ mode: 'shared' }, { permits: 2 }] as const)('a holder of %j that stops at once', (options) => {
    it.concurrent.each(DIRECTIONS)('is revoked by a %s process in a %s process', async (first, second) => {
      const key = `${Object.keys(options).join()}:${first}`;
      const lease = await apps[second].acquire(key, options);
      lease.signal.addEventListener('abort', () => void lease.release());
      const id = await findId(operators[first], key);

      expect(await operators[first].revoke(key, { id, reason: 'It hangs' })).toMatchObject({ outcome: 'revoked' });
      expect(await untilLost(lease)).toMatchObject({ reason: 'forced' });
    });
  });

  it.concurrent.each(DIRECTIONS)('a %s process spares the newer readers of a %s process', async (first, second) => {
    const key = `readers:${first}`;
    const older = await apps[second].acquire(key, { mode: 'shared' });
    const id = await findId(operators[first], key);
    const newer = await apps[second].acquire(key, { mode: 'shared' });

    expect(await operators[first].revoke(key, { id, reason: 'It hangs' })).toMatchObject({
      outcome: 'unknownHolder',
      hasNewerReaders: true,
    });
    expect([older.state, newer.state]).toEqual(['held', 'held']);

    // The ID from either version names the same readers.
    const { holders } = await Lockers.untilVisible(operators[second], key, (lock) => lock.holders[0]?.callers === 2);
    await operators[first].revoke(key, { id: holders[0]!.id, reason: 'It hangs' });
    await Promise.all([untilLost(older), untilLost(newer)]);
  });

  it.concurrent.each(DIRECTIONS)('a %s process lists each method that waits in a %s process', async (first, second) => {
    const key = `awaited:${first}`;
    await apps[second].acquire(key);
    for (const method of ['Orders.pay', 'Orders.cancel']) watch(apps[second].acquire(key, { method, wait: '1m' }));

    const { waiters } = await Lockers.untilVisible(operators[first], key, ({ waiting }) => waiting === 2);

    expect(waiters.map(({ method }) => method).sort()).toEqual(['Orders.cancel', 'Orders.pay']);
  });
});
