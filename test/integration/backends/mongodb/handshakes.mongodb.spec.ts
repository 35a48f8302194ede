/* The defaults must allow slow handshakes, and a URL can end those that hang sooner. The server has TLS and a login. */
import { setTimeout as sleep } from 'node:timers/promises';
import { MongoClient, type MongoClientOptions } from 'mongodb';
import { openMongodb } from '../../../../lib/backends/mongodb/mongodb.options.js';
import { OPERATION_TIMEOUT_MS } from '../../../../lib/core/contract/deadline.js';
import { Locker } from '../../../../lib/core/index.js';
import { TcpProxy } from '../../../support/proxy/tcp-proxy.js';
import type { Packet } from '../../../support/proxy/toxic.js';
import { latency } from '../../../support/proxy/toxics.js';
import { CertificateAuthority } from '../../../support/security/certificate-authority.js';
import { MongodbServer } from '../../../support/servers/mongodb-server.js';
import { blockEventLoop } from '../../../support/timing/block-event-loop.js';
import { pollUntil } from '../../../support/timing/poll-until.js';

const TIMEOUT_MS = 60_000;
/** Longer than the operation timeout, and shorter than the default connect timeout. */
const SLOW_STEP_MS = OPERATION_TIMEOUT_MS + 200;

let authority: CertificateAuthority;
let server: MongodbServer;
let proxy: TcpProxy;
let locker: Locker;

beforeAll(async () => {
  authority = await CertificateAuthority.create();
  const { keyStore } = await authority.issue('mongodb', { hosts: 'IP:127.0.0.1' });
  server = await MongodbServer.start(undefined, [
    ...['--tlsMode', 'allowTLS', '--tlsCertificateKeyFile', keyStore],
    ...['--tlsCAFile', authority.cert, '--tlsAllowConnectionsWithoutCertificates'],
  ]);
}, 300_000);

beforeEach(async () => {
  proxy = await TcpProxy.start(`${server.url}?tls=true&tlsCAFile=${authority.cert}`);
});

afterEach(async () => {
  await proxy.heal();
  await locker.close({ drain: 0 });
  await proxy.close();
}, TIMEOUT_MS);

afterAll(async () => {
  await server.stop();
  await authority.remove();
}, TIMEOUT_MS);

/** @param observe gets each client that the backend creates, so that a test can follow the events of its pool */
function createLocker(query = '', observe?: (client: MongoClient) => void): Locker {
  class ObservedClient extends MongoClient {
    constructor(url: string, options: MongoClientOptions) {
      super(url, options);
      observe?.(this);
    }
  }

  return new Locker(openMongodb({ url: proxy.url + query }, ObservedClient));
}

/** Delays the first packet of every connection that opens from now on. */
function delayNewConnections(delayMs: number): void {
  let isNew = false;
  proxy.add(() => {
    let packets = 0;
    const transform = (packet: Packet): Packet[] => [{ ...packet, at: packet.at + (packets++ ? 0 : delayMs) }];
    return isNew ? { toServer: { transform } } : {};
  });
  isNew = true;
}

it(
  'with connectTimeoutMS=2000, ends two handshakes that hang before the default would, and then connects again',
  async () => {
    const events: string[] = [];
    locker = createLocker('&connectTimeoutMS=2000', (client) => {
      client.on('connectionCreated', ({ connectionId }) => events.push(`opening ${String(connectionId)}`));
      client.on('connectionClosed', ({ connectionId }) => events.push(`closed ${String(connectionId)}`));
    });
    await locker.backend.ping();
    expect(events).toEqual(['opening 1']);

    // The first request takes the open connection. Two others occupy both of the driver's slots for handshakes.
    const cut = proxy.blackhole('both');
    const calls = Promise.allSettled(['a', 'b', 'c'].map((key) => locker.inspect(key)));
    await pollUntil('two handshakes hang', () => Promise.resolve(events.includes('opening 3')));

    // Timers fire in order, so a stall cannot put this one before the connect timeouts, which have started earlier.
    await sleep(1.5 * OPERATION_TIMEOUT_MS);
    expect(events).toEqual(expect.arrayContaining(['closed 2', 'closed 3']));

    proxy.freeze();
    cut.remove();
    await calls;
    await expect(locker.using('order', { wait: '20s' }, () => 'done')).resolves.toBe('done');
  },
  TIMEOUT_MS,
);

it(
  'connects to a distant server, although the whole login takes longer than the operation timeout',
  async () => {
    let loginMs = 0;
    locker = createLocker('', (client) => {
      // Only the login is delayed. Server selection and requests have shorter timeouts, which are not tested here.
      client.once('connectionCreated', () => {
        const distance = proxy.add(latency({ latencyMs: 400 }));
        client.once('connectionReady', ({ durationMS }) => {
          loginMs = durationMS;
          distance.remove();
        });
      });
    });

    await locker.backend.ping();

    expect(loginMs).toBeGreaterThan(OPERATION_TIMEOUT_MS);
    await expect(locker.using('distant', { wait: '20s' }, () => 'done')).resolves.toBe('done');
  },
  TIMEOUT_MS,
);

it(
  'waits for a slow step of a handshake if the URL allows more time to select a server',
  async () => {
    locker = createLocker('&serverSelectionTimeoutMS=30000');
    delayNewConnections(SLOW_STEP_MS);

    await expect(locker.backend.ping()).resolves.toBeUndefined();
  },
  TIMEOUT_MS,
);

it(
  'starts if the handshakes of the pool are slow',
  async () => {
    // The server has been selected by then, through a connection that is not part of the pool.
    locker = createLocker('', (client) => client.once('connectionCreated', () => delayNewConnections(SLOW_STEP_MS)));

    await expect(locker.backend.ping()).resolves.toBeUndefined();
  },
  TIMEOUT_MS,
);

it(
  'grows the pool with two slow handshakes at a time, and keeps its calls and leases',
  async () => {
    const events: string[] = [];
    locker = createLocker('', (client) => {
      client.on('connectionCreated', () => events.push('opening'));
      client.on('connectionReady', () => events.push('ready'));
      client.on('connectionClosed', () => events.push('closed'));
    });
    await locker.backend.ping();
    const lease = await locker.acquire('held');
    events.length = 0;

    delayNewConnections(SLOW_STEP_MS);
    const keys = ['a', 'b', 'c', 'd', 'e', 'f'];
    const results = await Promise.all(keys.map((key) => locker.using(`growing:${key}`, { wait: '20s' }, () => key)));
    await pollUntil('a handshake has ended', () => Promise.resolve(events.some((event) => event !== 'opening')));

    // A request stays with the handshake that it has started, so more handshakes would delay more requests.
    expect(events.slice(0, 3)).toEqual(['opening', 'opening', 'ready']);
    expect(results).toEqual(keys);
    expect(await lease.release()).toEqual({ released: true });
  },
  TIMEOUT_MS,
);

it(
  'starts and locks in a process whose event loop is blocked during a handshake',
  async () => {
    let hasBlocked = false;
    const blockOnce = (): void => {
      if (!hasBlocked) blockEventLoop(SLOW_STEP_MS);
      hasBlocked = true;
    };
    locker = createLocker('', (client) => client.on('connectionCreated', () => setImmediate(blockOnce)));

    await locker.backend.ping();

    await expect(locker.using('blocked', { wait: '20s' }, () => 'done')).resolves.toBe('done');
    expect(hasBlocked).toBe(true);
  },
  TIMEOUT_MS,
);
