import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { jest } from '@jest/globals';
import { MysqlRunner } from '../../../lib/backends/sql/mysql/mysql.runner.js';
import { ConnectionScheduler } from '../../../lib/backends/sql/pool/connection-scheduler.js';
import { LockBackendError, type Locker } from '../../../lib/core/index.js';
import { Lockers } from '../../support/cli/lockers.js';
import { TcpProxy } from '../../support/proxy/tcp-proxy.js';
import { latency } from '../../support/proxy/toxics.js';
import { IS_FULL_RUN } from '../../support/rounds.js';
import { DEDICATED_BACKENDS, type DedicatedBackend } from '../../support/security/dedicated-backends.js';
import { pollUntil } from '../../support/timing/poll-until.js';

const createBusyPoolError = () => new LockBackendError('Busy pool.', { outcome: 'not-applied', transient: true });

describe.each(['postgres', 'mariadb'] as const)('an outage of %s', (name) => {
  const lockers = new Lockers();
  let server: DedicatedBackend;
  let proxy: TcpProxy;
  let locker: Locker;

  beforeAll(async () => void (server = await DEDICATED_BACKENDS[name]()), 120_000);
  beforeEach(async () => {
    proxy = await TcpProxy.start(server.url);
    locker = await lockers.open(proxy.url);
    await locker.ping();
  });
  afterEach(async () => {
    jest.restoreAllMocks();
    await proxy.heal();
    await lockers.stop();
    await proxy.close();
  }, 30_000);
  afterAll(() => server.stop());

  const call = (key: string = randomUUID()): Promise<boolean> =>
    locker.using(key, { wait: 500, onBusy: () => false, onUnavailable: () => false }, () => true);

  if (name === 'postgres' || IS_FULL_RUN) {
    it('of 6 s ends while 40 calls a second keep arriving, at a round trip of 30 ms', async () => {
      proxy.add(latency({ latencyMs: 15 }));
      const outage = proxy.blackhole('both');
      const calls: Promise<unknown>[] = [];
      let ranCount = 0;
      for (let i = 0; i < 40 * (6 + 32) && ranCount < 40; i++) {
        if (i === 40 * 6) outage.remove();
        calls.push(call().then((hasRun) => hasRun && ranCount++));
        await sleep(25);
      }
      const ranUnderLoad = ranCount;
      await Promise.all(calls);
      expect(ranUnderLoad).toBeGreaterThanOrEqual(40);
    }, 90_000);
  }

  it('costs nothing for calls whose connection attempts were reset', async () => {
    const abandon = jest.spyOn(locker.backend, 'abandon');
    proxy.blackhole('both');
    const cutting = setInterval(() => proxy.cut(), 10);
    try {
      // This call may still find an open connection.
      await call('first');
      expect(await Promise.all([call(), call(), call()])).not.toContain(true);
      await locker.close();
    } finally {
      clearInterval(cutting);
    }
    expect(abandon.mock.calls.filter(([key]) => key !== 'first')).toEqual([]);
  }, 30_000);

  it('frees a grant whose reply was lost, although its retry gets no connection (imitated errors)', async () => {
    jest
      .spyOn(ConnectionScheduler.prototype, 'run')
      .mockImplementationOnce(async (_priority, work) => {
        await work();
        throw Object.assign(new Error('Reset.'), { code: 'ECONNRESET' });
      })
      .mockRejectedValueOnce(createBusyPoolError());
    const abandon = jest.spyOn(locker.backend, 'abandon');
    await expect(locker.tryAcquire('lost')).rejects.toMatchObject({ outcome: 'unknown' });
    expect(abandon).toHaveBeenCalledTimes(1);
  });

  if (name === 'mariadb') {
    it('removes a queue entry if the read after the join gets no connection (imitated error)', async () => {
      await (await lockers.open(server.url, { heartbeat: false })).acquire('held');
      const caller = new AbortController();
      jest.spyOn(MysqlRunner.prototype, 'select').mockImplementation(async () => {
        if ((await server.queueLength('held')) === 1) caller.abort();
        throw createBusyPoolError();
      });
      await expect(locker.acquire('held', { signal: caller.signal })).rejects.toMatchObject({ code: 'LOCK_ABORTED' });
      await pollUntil('the queue is empty', async () => (await server.queueLength('held')) === 0);
    }, 60_000);

    it('frees a key that was handed off after the join, if its confirmation gets no connection (imitated error)', async () => {
      const lease = await (await lockers.open(server.url, { heartbeat: false })).acquire('handed off');
      const caller = new AbortController();
      const abandon = jest.spyOn(locker.backend, 'abandon');
      const { update } = MysqlRunner.prototype;
      let isHandedOff = false;
      jest.spyOn(MysqlRunner.prototype, 'update').mockImplementation(async function (this: MysqlRunner, ...args) {
        const isAttempt = args[1].text.includes('CHAR_LENGTH(owner) <=');
        if (isAttempt && isHandedOff) {
          caller.abort();
          throw createBusyPoolError();
        }
        const result = await update.apply(this, args);
        if (isAttempt) isHandedOff = (await lease.release()).released;
        return result;
      });
      const acquiring = locker.acquire('handed off', { signal: caller.signal });
      await expect(acquiring).rejects.toMatchObject({ code: 'LOCK_ABORTED' });
      await locker.close();
      expect(abandon).toHaveBeenCalledTimes(1);
    }, 60_000);
  }
});
