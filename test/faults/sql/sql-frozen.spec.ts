import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { CLOSE_TIMEOUT_MS, getDriverTimeoutMs } from '../../../lib/backends/sql/pool/server.js';
import { isLockError, Locker } from '../../../lib/core/index.js';
import { ensureConnected } from '../../support/clients/ensure-connected.js';
import { type Engine, SqlFixture } from '../../support/fixtures/sql.fixture.js';
import { pollUntil } from '../../support/timing/poll-until.js';
import { runNode } from '../../support/processes/run-node.js';
import type { TcpProxy } from '../../support/proxy/tcp-proxy.js';
import { typeormAt } from '../../support/clients/typeorm-at.js';

const OPTIONS = { lease: 10_000, wait: 0 };

/** F21: the existing connections stop responding permanently, while the server is healthy and new connections work. */
describe.each<Engine>(['postgres', 'mariadb'])('%s: frozen connections', (engine) => {
  let fixture: SqlFixture;

  beforeAll(async () => {
    fixture = await SqlFixture.start(engine);
  }, 120_000);
  afterAll(() => fixture.stop());

  /** Each test has its own proxy, so it freezes only its own connections. */
  async function connect(): Promise<{ proxy: TcpProxy; locker: Locker }> {
    const proxy = await fixture.proxy();
    return { proxy, locker: fixture.locker(proxy.url) };
  }

  it.concurrent.each([
    ['without prepared statements', (locker: Locker) => locker.ping()],
    ['with prepared statements', (locker: Locker) => locker.using('warm', () => undefined)],
  ])('%s: calls time out, and later calls use new connections', async (label, warmUp) => {
    const { proxy, locker } = await connect();
    // On a busy machine, opening the connections can take longer than the operation timeout.
    await pollUntil('eight connections are open', async () => {
      await Promise.all(Array.from({ length: 8 }, () => warmUp(locker)));
      return true;
    });
    proxy.freeze();
    const attempts = Array.from({ length: 8 }, (_, i) =>
      locker.tryAcquire(`frozen ${label} ${i}`, OPTIONS).catch(() => undefined),
    );
    await Promise.all(attempts);
    const lease = await locker.acquire(`thawed ${label}`, { ...OPTIONS, wait: 5_000 });
    expect(await lease.release()).toEqual({ released: true });
  });

  it.concurrent('during initialisation: the next call initialises the backend again', async () => {
    const { proxy, locker } = await connect();
    // The backend first queries the server version. This query gets no reply.
    proxy.filter((direction, chunk) => {
      if (direction === 'toServer' && /select version/i.test(chunk.toString('latin1'))) {
        proxy.freeze();
        return undefined;
      }
      return chunk;
    });
    await expect(locker.ping()).rejects.toMatchObject({ code: 'LOCK_BACKEND' });
    proxy.filter((_direction, chunk) => chunk);
    const lease = await locker.acquire('opened', { ...OPTIONS, wait: 5_000 });
    expect(await lease.release()).toEqual({ released: true });
  });

  it.concurrent('close() cancels a connection that is being opened, and does not fail', async () => {
    const { proxy, locker } = await connect();
    await locker.ping();
    let opened = 0;
    proxy.freeze();
    proxy.filter((direction, chunk) => {
      if (direction === 'toServer') return chunk;
      opened++;
      return undefined;
    });
    const attempts = [1, 2, 3].map((n) => locker.tryAcquire(`opening ${n}`, OPTIONS));
    const results = Promise.allSettled(attempts);
    await pollUntil('connections are being opened', () => Promise.resolve(opened > 0));
    await locker.close({ drain: 0 });
    expect(new Set((await results).map(({ status }) => status))).toEqual(new Set(['rejected']));
  });

  it.concurrent('close() does not fail if a statement times out while the pool is closing', async () => {
    const { proxy, locker } = await connect();
    await ensureConnected(locker);
    proxy.freeze();
    const ping = locker.ping().catch((error: unknown) => error);
    // No event precedes a timeout, so this delay puts it in the middle of the graceful close.
    await sleep(getDriverTimeoutMs() - CLOSE_TIMEOUT_MS / 2);
    await expect(locker.close()).resolves.toBeUndefined();
    expect(isLockError(await ping)).toBe(true);
  });

  it.concurrent('close() ends a statement that is waiting for its reply', async () => {
    const proxy = await fixture.proxy();
    // Longer than the test's timeout, so that only close() can end the statement.
    const locker = new Locker(typeormAt({ url: proxy.url }), { operationTimeout: '5m' });
    await locker.ping();
    const sent = new Promise<void>((resolve) => {
      proxy.filter(() => {
        resolve();
        return undefined;
      });
    });
    const ping = locker.ping().catch((error: unknown) => error);
    await sent;
    await locker.close();
    expect(isLockError(await ping)).toBe(true);
  });

  it.concurrent('lets the process exit after the locker is closed', async () => {
    const { code, output } = await runNode([
      join(process.cwd(), 'test/faults/sql/sql-frozen.child.mjs'),
      fixture.server.url,
    ]);
    expect({ code, output }).toEqual({ code: 0, output: 'closed' });
  });
});
