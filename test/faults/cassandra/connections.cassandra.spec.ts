import { randomUUID } from 'node:crypto';
import { cassandra } from '../../../lib/backends/cassandra/index.js';
import { type LockBackend, Locker } from '../../../lib/core/index.js';
import { Child } from '../../support/processes/child.js';
import { TcpProxy } from '../../support/proxy/tcp-proxy.js';
import { type Server, startServer } from '../../support/servers/start-server.js';
import { pollUntil } from '../../support/timing/poll-until.js';

/** In a frame of the native protocol, the header has 9 bytes, and byte 4 is the opcode. */
const HEADER_LENGTH = 9;
const ERROR_OPCODE = 0;
/** The body of a write timeout: the code 0x1100, an empty message, SERIAL, 1 of 2 replies, and the write type CAS. */
const WRITE_TIMEOUT = Buffer.from('00001100' + '0000' + '0008' + '00000001' + '00000002' + '0003434153', 'hex');

/** Whether a request writes a lock record. */
const isSwap = (request: Buffer): boolean => request.includes('"holders"');

/** Imitates a write that was applied although the coordinator reported a timeout, which a real node rarely does. */
function toWriteTimeout(reply: Buffer): Buffer {
  const header = Buffer.from(reply.subarray(0, HEADER_LENGTH));
  header.writeUInt8(ERROR_OPCODE, 4);
  header.writeUInt32BE(WRITE_TIMEOUT.length, 5);
  return Buffer.concat([header, WRITE_TIMEOUT]);
}

describe('a Cassandra connection', () => {
  let server: Server;
  let proxy: TcpProxy;
  const cleanups: (() => unknown)[] = [];

  beforeAll(async () => {
    server = await startServer('cassandra');
  }, 300_000);

  beforeEach(async () => {
    proxy = await TcpProxy.start(server.url);
  });

  afterEach(async () => {
    for (const cleanup of cleanups.splice(0)) await cleanup();
    await proxy.close();
  });

  afterAll(() => server.stop());

  async function open(url: string): Promise<{ backend: LockBackend; locks: Locker }> {
    const backend = cassandra({ url, createTable: true });
    const locks = new Locker(backend);
    cleanups.push(() => locks.close({ drain: 0 }));
    await backend.ping();
    return { backend, locks };
  }

  it('resolves a write timeout with a read, and does not repeat a write that was applied', async () => {
    const [{ locks }, other] = [await open(proxy.url), await open(server.url)];
    const key = randomUUID();
    let swaps = 0;
    let isSwapPending = false;
    proxy.filter((direction, chunk) => {
      if (direction === 'toClient') return isSwapPending ? toWriteTimeout(chunk) : chunk;
      isSwapPending = isSwap(chunk);
      if (isSwapPending) swaps++;
      return chunk;
    });

    const lease = await locks.acquire(key, { wait: 0 });
    await expect(other.locks.acquire(key, { wait: 0 })).rejects.toMatchObject({ code: 'LOCK_BUSY' });
    expect(await lease.release()).toMatchObject({ released: true });
    expect(swaps).toBe(2);
    await other.locks.using(key, { wait: 0 }, () => undefined);
  });

  it('is replaced after one request has timed out on it', async () => {
    const { backend } = await open(proxy.url);
    proxy.freeze();
    const accepted = proxy.acceptedCount;
    await expect(backend.ping()).rejects.toMatchObject({ code: 'LOCK_BACKEND', transient: true });
    await pollUntil('the backend connects again', () => Promise.resolve(proxy.acceptedCount > accepted));
    await pollUntil('the backend replies', () => backend.ping().then(() => true));
  });

  it('is opened by a later call if the node is unreachable at first, and again after close()', async () => {
    proxy.refuse();
    const backend = cassandra({ url: proxy.url, createTable: true });
    cleanups.push(() => backend.close?.());
    await expect(backend.ping()).rejects.toMatchObject({
      ...{ outcome: 'not-applied', transient: true },
      message: expect.stringContaining('ECONNREFUSED'),
    });
    await proxy.heal();
    await backend.ping();
    await backend.close?.();
    await pollUntil('all connections are closed', () => Promise.resolve(proxy.closedCount === proxy.acceptedCount));
    await expect(backend.ping()).resolves.toBeUndefined();
  });

  describe('lets the process exit after close()', () => {
    let child: Child<string, 'ping' | 'close'>;

    const ping = (): Promise<string> => {
      child.send('ping');
      return child.receive();
    };
    const close = async (): Promise<void> => {
      child.send('close');
      await child.receive({ matches: (message) => message === 'closing' });
    };
    const untilAccepted = (count: number): Promise<void> =>
      pollUntil('the driver connects', () => Promise.resolve(proxy.acceptedCount >= count));
    const expectExit = async (): Promise<void> => {
      await pollUntil('the process exits', () => Promise.resolve(!child.isRunning));
      expect(child.process.exitCode).toBe(0);
    };

    beforeEach(() => {
      child = new Child('test/faults/cassandra/outage.child.mjs', [proxy.url]);
      cleanups.push(() => child.stop());
    });

    it('if it has reconnected', async () => {
      expect(await ping()).toBe('reachable');
      proxy.cut();
      await pollUntil('the backend replies', async () => (await ping()) === 'reachable');
      await close();
      await expectExit();
    });

    it('if it is reconnecting', async () => {
      expect(await ping()).toBe('reachable');
      const accepted = proxy.acceptedCount;
      proxy.cut();
      proxy.blackhole('both');
      await untilAccepted(accepted + 1);
      await close();
      await proxy.heal();
      await expectExit();
    });

    it('if it is connecting for the first time', async () => {
      proxy.blackhole('both');
      child.send('ping');
      await untilAccepted(1);
      await close();
      await proxy.heal();
      await expectExit();
    });
  });
});
