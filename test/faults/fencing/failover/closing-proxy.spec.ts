import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { fencedTransaction } from '../../../../lib/backends/typeorm/index.js';
import { createLocker, FencingFixture } from '../../../support/fencing/fencing.fixture.js';
import { TcpProxy } from '../../../support/proxy/tcp-proxy.js';

it('does not blame the pool of TypeORM when a proxy closes a new connection', async () => {
  const fixture = await FencingFixture.start('postgres');
  const proxy = await TcpProxy.start(fixture.url);
  // Like a load balancer that has no healthy server.
  const closing = createServer((socket) => socket.resume().end());
  try {
    await once(closing.listen(0, '127.0.0.1'), 'listening');
    const dataSource = await fixture.open({ url: proxy.url, extra: { maxUses: 1 } });
    proxy.retarget(`postgres://127.0.0.1:${(closing.address() as AddressInfo).port}`);

    const sale = createLocker().using('item', (lease) => fencedTransaction(dataSource, lease, () => Promise.resolve()));

    await expect(sale).rejects.toMatchObject({
      code: 'LOCK_BACKEND',
      outcome: 'not-applied',
      transient: true,
      message: expect.stringMatching(/^The DataSource could not open a connection.*proxy/),
    });
  } finally {
    closing.close();
    await fixture.stop();
    await proxy.close();
  }
}, 120_000);
