import dns, { type LookupAddress, type LookupOptions } from 'node:dns';
import { once } from 'node:events';
import net from 'node:net';
import { jest } from '@jest/globals';
import { ZookeeperFixture } from '../../support/fixtures/zookeeper.fixture.js';
import { GENEROUS_TIMEOUTS } from '../../support/timing/spec-timeouts.js';

const NAME = 'ensemble.localhost';
const HEALTHY = '127.0.0.1';
const WITHOUT_QUORUM = '127.0.0.2';

type OnLookup = (error: null, found: string | LookupAddress[], family?: number) => void;

describe('zookeeper: one DNS name lists all servers', () => {
  const autoSelectFamily = net.getDefaultAutoSelectFamily();
  let fixture: ZookeeperFixture;
  let withoutQuorum: net.Server;
  let closedCount: number;

  beforeAll(async () => {
    fixture = await ZookeeperFixture.start(10_000);
    fixture.timeouts = GENEROUS_TIMEOUTS;
    // A server without a quorum accepts each connection, and closes it.
    withoutQuorum = net.createServer((socket) => {
      closedCount++;
      socket.destroy();
    });
    await once(withoutQuorum.listen(fixture.server.port, WITHOUT_QUORUM), 'listening');
  }, 120_000);

  beforeEach(() => void (closedCount = 0));

  afterEach(() => {
    jest.restoreAllMocks();
    net.setDefaultAutoSelectFamily(autoSelectFamily);
  });

  afterAll(async () => {
    await once(withoutQuorum.close(), 'close');
    await fixture.stop();
  });

  function resolveTo(getAddresses: () => readonly string[]): void {
    const lookup = (_host: string, { all }: LookupOptions, callback: OnLookup): void => {
      const found = getAddresses().map((address) => ({ address, family: 4 }));
      if (all) setImmediate(callback, null, found);
      else setImmediate(callback, null, found[0]!.address, 4);
    };
    jest.spyOn(dns, 'lookup').mockImplementation(lookup as never);
  }

  async function lock(): Promise<void> {
    const locker = fixture.locker(`zookeeper://${NAME}:${fixture.server.port}`);
    try {
      expect(await locker.using('order', { wait: '10s' }, () => 'done')).toBe('done');
    } finally {
      await locker.close();
    }
  }

  describe.each([true, false])('with autoSelectFamily %s', (isEnabled) => {
    beforeEach(() => net.setDefaultAutoSelectFamily(isEnabled));

    it('starts with the first address', async () => {
      resolveTo(() => [HEALTHY, WITHOUT_QUORUM]);
      await lock();
      expect(closedCount).toBe(0);
    });

    it('tries the next address if the first one closes the connection', async () => {
      resolveTo(() => [WITHOUT_QUORUM, HEALTHY]);
      await lock();
      expect(closedCount).toBe(1);
    });

    it('also does so if DNS rotates the addresses itself', async () => {
      const addresses = [HEALTHY, WITHOUT_QUORUM];
      resolveTo(() => addresses.reverse());
      await lock();
      expect(closedCount).toBe(1);
    });
  });

  it('reports the error of a failed lookup', async () => {
    const error = Object.assign(new Error(`getaddrinfo ENOTFOUND ${NAME}`), { code: 'ENOTFOUND' });
    const lookup = (_host: string, _options: LookupOptions, callback: (error: Error) => void): unknown =>
      setImmediate(callback, error);
    jest.spyOn(dns, 'lookup').mockImplementation(lookup as never);
    const locker = fixture.locker(`zookeeper://${NAME}:${fixture.server.port}`);
    await expect(locker.ping()).rejects.toMatchObject({ cause: { message: error.message } });
    await locker.close();
  });
});
