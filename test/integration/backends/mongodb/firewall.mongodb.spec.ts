import { once } from 'node:events';
import { MongoClient, type MongoClientOptions } from 'mongodb';
import { openMongodb } from '../../../../lib/backends/mongodb/mongodb.options.js';
import { Locker } from '../../../../lib/core/index.js';
import { blackhole } from '../../../support/proxy/blackhole.toxic.js';
import { TcpProxy } from '../../../support/proxy/tcp-proxy.js';
import { startMongodb } from '../../../support/servers/mongodb-server.js';
import type { Server } from '../../../support/servers/start-server.js';
import { pollUntil } from '../../../support/timing/poll-until.js';

const TIMEOUT_MS = 60_000;
/** More connections than the renewals of one lease can try. */
const POOL_SIZE = 20;

let server: Server;
let proxy: TcpProxy;
let locker: Locker;
/** The clients that have begun to connect, in that order. */
let clients: MongoClient[];
let closedClients: MongoClient[];
let readyConnections: number;

class ObservedClient extends MongoClient {
  constructor(url: string, options: MongoClientOptions) {
    super(url, options);
    this.on('topologyOpening', () => clients.push(this));
    this.on('topologyClosed', () => closedClients.push(this));
    this.on('connectionReady', () => readyConnections++);
  }
}

beforeAll(async () => {
  server = await startMongodb();
}, 300_000);

beforeEach(async () => {
  [clients, closedClients, readyConnections] = [[], [], 0];
  proxy = await TcpProxy.start(server.url);
  const url = new URL(proxy.url);
  url.searchParams.set('minPoolSize', String(POOL_SIZE));
  locker = new Locker(openMongodb({ url: url.href }, ObservedClient));
  await locker.ping();
  await pollUntil('the pool is full', () => Promise.resolve(readyConnections >= POOL_SIZE));
}, TIMEOUT_MS);

afterEach(async () => {
  await locker.close({ drain: 0 });
  await pollUntil('every client is closed', () => Promise.resolve(closedClients.length === clients.length));
  await proxy.close();
}, TIMEOUT_MS);

afterAll(() => server.stop(), TIMEOUT_MS);

it(
  'keeps a default lease if a firewall forgets every connection of the pool, and closes the replaced client',
  async () => {
    const lease = await locker.acquire('order');
    const getEnd = (): number => performance.now() + lease.remainingMs;
    const firstEnd = getEnd();

    proxy.freeze();

    const hasChanged = () => Promise.resolve(lease.signal.aborted || getEnd() > firstEnd + 1_000);
    await pollUntil('the lease is extended or lost', hasChanged);
    expect(lease.signal.aborted).toBe(false);
    expect(await lease.release()).toEqual({ released: true });
    await pollUntil('the first client is closed', () => Promise.resolve(closedClients.length > 0));
    expect(closedClients).toEqual([clients[0]]);
  },
  TIMEOUT_MS,
);

it(
  'keeps the first client if it answers before the second one',
  async () => {
    const cut = proxy.blackhole('toClient');
    let isNewConnection = false;
    const newConnectionsCut = proxy.add(() => (isNewConnection ? blackhole()() : {}));
    isNewConnection = true;

    const calls: Promise<unknown>[] = [];
    await pollUntil('a second client is tried', () => {
      calls.push(locker.inspect(`key:${calls.length}`).catch(() => undefined));
      return Promise.resolve(clients.length > 1);
    });
    const secondClosed = once(clients[1]!, 'topologyClosed');

    cut.remove();
    await calls[0];
    newConnectionsCut.remove();

    await Promise.all([secondClosed, ...calls]);
    await expect(locker.using('order', () => 'done')).resolves.toBe('done');
    expect(closedClients).not.toContain(clients[0]);
  },
  TIMEOUT_MS,
);
