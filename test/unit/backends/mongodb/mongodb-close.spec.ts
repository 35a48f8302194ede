import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { MongoNetworkTimeoutError } from 'mongodb';
import { mongodb } from '../../../../lib/backends/mongodb/index.js';
import { MongodbAdapter } from '../../../../lib/backends/mongodb/mongodb.adapter.js';

it('closes the MongoDB backend without waiting for a server that does not reply', async () => {
  const server = createServer();
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  const backend = mongodb({ url: `mongodb://127.0.0.1:${port}/shop?serverSelectionTimeoutMS=60000` });
  const ping = backend.ping().catch((error: unknown) => error);
  const [socket] = (await once(server, 'connection')) as [Socket];
  try {
    await backend.close?.();
    expect(await ping).toMatchObject({ code: 'LOCK_BACKEND', message: expect.stringContaining('has been closed') });
  } finally {
    socket.destroy();
    server.close();
  }
});

it.each([
  ['once', false, 2],
  ['not at all if it has been closed', true, 1],
])('repeats the startup checks after a timeout of the driver %s', async (_, isClosed, expectedAttempts) => {
  let attempts = 0;
  const adapter = new MongodbAdapter({
    collectionName: 'locks',
    ownsClient: true,
    getCollection: () => {
      attempts++;
      return Promise.reject(new MongoNetworkTimeoutError('timed out'));
    },
    close: () => Promise.resolve(),
  });

  const checks = adapter.prepare().catch((error: unknown) => error);
  if (isClosed) await adapter.close();

  expect(await checks).toMatchObject({ code: 'LOCK_BACKEND', transient: true });
  expect(attempts).toBe(expectedAttempts);
});
