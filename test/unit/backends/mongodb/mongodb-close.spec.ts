import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { mongodb } from '../../../../lib/backends/mongodb/index.js';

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
