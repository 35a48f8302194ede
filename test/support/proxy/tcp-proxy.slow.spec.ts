import { once } from 'node:events';
import { pollUntil } from '../timing/poll-until.js';
import { EchoServer } from './echo-server.js';
import { EchoFixture, nextErrorCode, receiveChunk, sendAndReceive } from './echo.fixture.js';
import { latency, timeout } from './toxics.js';

describe('TcpProxy', () => {
  let fixture: EchoFixture;

  beforeEach(async () => {
    fixture = await EchoFixture.start();
  });

  afterEach(() => fixture.stop());

  it('forwards data in both directions, and the end of the stream', async () => {
    const client = await fixture.connect();
    expect(await sendAndReceive(client, 'hello')).toBe('hello');
    expect(fixture.proxy.url).toBe(fixture.echo.url.replace(/:\d+/, `:${new URL(fixture.proxy.url).port}`));
    client.end('bye');
    expect(await receiveChunk(client)).toBe('bye');
    await once(client, 'close');
    await pollUntil('the server sees the client disconnect', async () => fixture.echo.sockets.size === 0);
  });

  it('cuts all connections, and still accepts new ones', async () => {
    const client = await fixture.connect();
    await sendAndReceive(client, 'hello');
    const cut = nextErrorCode(client);
    fixture.proxy.cut();
    expect(await cut).toBe('ECONNRESET');
    await pollUntil('the server is disconnected', async () => fixture.echo.sockets.size === 0);
    expect(await sendAndReceive(await fixture.connect(), 'again')).toBe('again');
  });

  it.each(['toServer', 'both'] as const)('holds requests in a black hole (%s) until heal()', async (direction) => {
    const client = await fixture.connect();
    await sendAndReceive(client, 'hello');
    fixture.proxy.blackhole(direction);
    client.write('lost?');
    await fixture.waitForDelivery();
    expect(fixture.echo.received).toEqual(['hello']);
    const reply = receiveChunk(client);
    await fixture.proxy.heal();
    expect(await reply).toBe('lost?');
  });

  it('holds replies in a black hole to the client, while the server still receives requests', async () => {
    const client = await fixture.connect();
    await sendAndReceive(client, 'hello');
    const received: string[] = [];
    client.on('data', (chunk: Buffer) => received.push(chunk.toString()));
    fixture.proxy.blackhole('toClient');
    client.write('done?');
    await pollUntil('the server has read the request', async () => fixture.echo.received.includes('done?'));
    await fixture.waitForDelivery();
    expect(received).toEqual([]);
    const reply = receiveChunk(client);
    await fixture.proxy.heal();
    expect(await reply).toBe('done?');
  });

  it('hides a client disconnect from the server during a black hole', async () => {
    const client = await fixture.connect();
    await sendAndReceive(client, 'hello');
    fixture.proxy.blackhole('toServer');
    client.resetAndDestroy();
    await once(client, 'close');
    await fixture.waitForDelivery();
    expect(fixture.echo.sockets.size).toBe(1);
    await fixture.proxy.heal();
    await pollUntil('the server sees the client disconnect', async () => fixture.echo.sockets.size === 0);
  });

  it('forwards what the filter returns', async () => {
    const client = await fixture.connect();
    fixture.proxy.filter((direction, chunk) => {
      if (chunk.includes('drop')) return undefined;
      return direction === 'toServer' ? Buffer.from(`${chunk.toString()}!`) : chunk;
    });
    client.write('drop');
    await fixture.waitForDelivery();
    expect(await sendAndReceive(client, 'pass')).toBe('pass!');
    expect(fixture.echo.received).toEqual(['pass!']);
  });

  it('drops the reply to a processed request, and resets only that connection', async () => {
    const [client, other] = [await fixture.connect(), await fixture.connect()];
    const lost = fixture.proxy.dropNextReply((request) => request.includes('buy'));
    expect(await sendAndReceive(other, 'ping')).toBe('ping');
    const failed = nextErrorCode(client);
    client.write('buy');
    expect((await lost).toString()).toBe('buy');
    expect(await failed).toBe('ECONNRESET');
    expect(fixture.echo.received).toEqual(['ping', 'buy']);
    expect(await sendAndReceive(other, 'buy')).toBe('buy');
  });

  it('refuses new connections, keeps existing ones, and listens again after heal()', async () => {
    const client = await fixture.connect();
    fixture.proxy.refuse();
    await expect(fixture.connect()).rejects.toThrow('ECONNREFUSED');
    expect(await sendAndReceive(client, 'still here')).toBe('still here');
    await fixture.proxy.heal();
    expect(await sendAndReceive(await fixture.connect(), 'back')).toBe('back');
  });

  it('resets the client connection if the server is down', async () => {
    fixture.echo.stop();
    expect(await nextErrorCode(await fixture.connect())).toBe('ECONNRESET');
  });

  it('routes new connections to another server after retarget(), and keeps its URL', async () => {
    const moved = await EchoServer.start();
    const client = await fixture.connect();
    const { url } = fixture.proxy;
    fixture.proxy.retarget(moved.url);
    expect(fixture.proxy.url).toBe(url);
    await sendAndReceive(client, 'to the old one');
    await sendAndReceive(await fixture.connect(), 'to the new one');
    expect([fixture.echo.received, moved.received]).toEqual([['to the old one'], ['to the new one']]);
    moved.stop();
  });

  it('applies a toxic to existing and new connections, in the given direction, until it is removed', async () => {
    const clients = [await fixture.connect()];
    const added = fixture.proxy.add(latency({ latencyMs: 3_600_000 }), 'toClient');
    clients.push(await fixture.connect());
    const received: string[] = [];
    const replies = clients.map(async (client, i) =>
      received.push(await sendAndReceive(client, `in an hour ${String(i)}`)),
    );
    await pollUntil('the server has read both requests', async () => fixture.echo.received.length === 2);
    await fixture.waitForDelivery();
    expect(received).toEqual([]);
    added.remove();
    await Promise.all(replies);
    expect(received.sort()).toEqual(['in an hour 0', 'in an hour 1']);
    expect(await sendAndReceive(clients[0]!, 'no delay')).toBe('no delay');
  });

  it('chains toxics, and passes data held by a removed toxic through the remaining ones', async () => {
    const client = await fixture.connect();
    const [first] = [30, 20].map((latencyMs) => fixture.proxy.add(latency({ latencyMs }), 'toServer'));
    const since = performance.now();
    await sendAndReceive(client, 'both');
    expect(performance.now() - since).toBeGreaterThanOrEqual(50);
    const reply = sendAndReceive(client, 'the second');
    const removedAt = performance.now();
    first?.remove();
    await reply;
    expect(performance.now() - removedAt).toBeGreaterThanOrEqual(20);
  });

  it('can apply a toxic permanently to existing connections without affecting new ones', async () => {
    const client = await fixture.connect();
    await sendAndReceive(client, 'hello');
    fixture.proxy.applyToExisting(timeout({ ms: 0 }));
    expect(await sendAndReceive(await fixture.connect(), 'ping')).toBe('ping');
    client.write('lost');
    await fixture.proxy.heal();
    await fixture.waitForDelivery();
    expect(fixture.echo.received).toEqual(['hello', 'ping']);
  });

  it('forwards nothing on frozen connections, even after heal()', async () => {
    const client = await fixture.connect();
    await sendAndReceive(client, 'hello');
    fixture.proxy.freeze();
    client.write('lost');
    await fixture.proxy.heal();
    await fixture.waitForDelivery();
    expect(fixture.echo.received).toEqual(['hello']);
    expect(fixture.echo.sockets.size).toBe(1);
  });
});
