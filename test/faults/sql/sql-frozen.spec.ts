import { join } from 'node:path';
import type { Locker } from '../../../lib/core/index.js';
import { type Engine, SqlStage } from '../../support/stages/sql.stage.js';
import { askUntil } from '../../support/timing/ask-until.js';
import { runNode } from '../../support/processes/run-node.js';
import type { TcpProxy } from '../../support/proxy/tcp-proxy.js';

const OPTIONS = { lease: 10_000, wait: 0 };

/** F21: the connections that there are fall silent for good, while the server is well and new ones work. */
describe.each<Engine>(['postgres', 'mariadb'])('%s: frozen connections', (engine) => {
  let stage: SqlStage;

  beforeAll(async () => {
    stage = await SqlStage.start(engine);
  }, 120_000);
  afterAll(() => stage.stop());

  /** What is frozen are connections through a proxy of the test's own. */
  async function connect(): Promise<{ proxy: TcpProxy; locker: Locker }> {
    const proxy = await stage.proxy();
    return { proxy, locker: stage.locker(proxy.url) };
  }

  it.concurrent.each([
    ['that have prepared nothing yet', (locker: Locker) => locker.ping()],
    ['that know every statement', (locker: Locker) => locker.using('warm', () => undefined)],
  ])('%s: calls end within their bound, and the next ones find new connections', async (what, warm) => {
    const { proxy, locker } = await connect();
    // On a busy machine they can take longer to open than one call may take.
    await askUntil('eight connections', async () => {
      await Promise.all(Array.from({ length: 8 }, () => warm(locker)));
      return true;
    });
    proxy.freeze();
    const asked = Array.from({ length: 8 }, (_, i) =>
      locker.tryAcquire(`frozen ${what} ${i}`, OPTIONS).catch(() => undefined),
    );
    await Promise.all(asked);
    const lease = await locker.acquire(`thawed ${what}`, { ...OPTIONS, wait: 5_000 });
    expect(await lease.release()).toEqual({ released: true });
  });

  it.concurrent('while it is opened: the next call opens it again', async () => {
    const { proxy, locker } = await connect();
    // The server is asked for its version first; the answer never comes.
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

  it.concurrent('close() gives up a connection that is being opened, and that is no failure', async () => {
    const { proxy, locker } = await connect();
    await locker.ping();
    let opened = 0;
    proxy.freeze();
    proxy.filter((direction, chunk) => {
      if (direction === 'toServer') return chunk;
      opened++;
      return undefined;
    });
    const asked = [1, 2, 3].map((n) => locker.tryAcquire(`opening ${n}`, OPTIONS));
    const refused = Promise.allSettled(asked);
    await askUntil('connections are being opened', () => Promise.resolve(opened > 0));
    await locker.close({ drain: 0 });
    expect(new Set((await refused).map(({ status }) => status))).toEqual(new Set(['rejected']));
  });

  it.concurrent('a process that has closed its locks ends by itself', async () => {
    const { code, output } = await runNode([
      join(process.cwd(), 'test/faults/sql/sql-frozen.child.mjs'),
      stage.server.url,
    ]);
    expect({ code, output }).toEqual({ code: 0, output: 'closed' });
  });
});
