/* The connect timeout must end a handshake that hangs, but not one that is slow. The server has TLS and a login. */
import { MongoClient, type MongoClientOptions } from 'mongodb';
import { openMongodb } from '../../../../lib/backends/mongodb/mongodb.options.js';
import { OPERATION_TIMEOUT_MS } from '../../../../lib/core/contract/deadline.js';
import { Locker } from '../../../../lib/core/index.js';
import { TcpProxy } from '../../../support/proxy/tcp-proxy.js';
import { latency } from '../../../support/proxy/toxics.js';
import { CertificateAuthority } from '../../../support/security/certificate-authority.js';
import { MongodbServer } from '../../../support/servers/mongodb-server.js';
import { blockEventLoop } from '../../../support/timing/block-event-loop.js';
import { pollUntil } from '../../../support/timing/poll-until.js';

const TIMEOUT_MS = 60_000;
/** Longer than the default connect timeout, and shorter than the driver's other timeouts. */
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

it(
  'ends two handshakes that hang before it gives up on an older request, and then connects again',
  async () => {
    const events: string[] = [];
    locker = createLocker('', (client) => {
      client.on('connectionCreated', ({ connectionId }) => events.push(`opening ${String(connectionId)}`));
      client.on('connectionClosed', ({ connectionId }) => events.push(`closed ${String(connectionId)}`));
    });
    await locker.backend.ping();
    expect(events).toEqual(['opening 1']);

    // The first request takes the open connection. Two others occupy both of the driver's slots for handshakes.
    const cut = proxy.blackhole('both');
    const acceptedBefore = proxy.acceptedCount;
    const calls = Promise.allSettled(['a', 'b', 'c'].map((key) => locker.inspect(key)));
    await pollUntil('two handshakes hang', () => Promise.resolve(proxy.acceptedCount >= acceptedBefore + 2));
    proxy.freeze();
    cut.remove();

    await pollUntil('a connection is closed', () =>
      Promise.resolve(events.some((event) => event.startsWith('closed'))),
    );
    await calls;
    await expect(locker.using('order', { wait: '20s' }, () => 'done')).resolves.toBe('done');
    expect(events.filter((event) => event.startsWith('closed')).slice(0, 2)).toEqual(['closed 2', 'closed 3']);
  },
  TIMEOUT_MS,
);

it(
  'connects to a distant server, although the whole login takes longer than the connect timeout',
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
    // Delays the first packet of every connection.
    proxy.add(() => {
      let packets = 0;
      return { toServer: { transform: (packet) => [{ ...packet, at: packet.at + (packets++ ? 0 : SLOW_STEP_MS) }] } };
    });

    await expect(locker.backend.ping()).resolves.toBeUndefined();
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
