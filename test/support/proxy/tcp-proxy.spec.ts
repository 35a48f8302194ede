import { once } from 'node:events';
import { askUntil } from '../timing/ask-until.js';
import { Echo } from './echo.js';
import { EchoStage, failure, hear, say } from './echo.stage.js';
import { latency, timeout } from './toxics.js';

describe('TcpProxy', () => {
  let fixture: EchoStage;

  beforeEach(async () => {
    fixture = await EchoStage.start();
  });

  afterEach(() => fixture.stop());

  it('forwards data in both directions, and the end of the stream', async () => {
    const client = await fixture.connect();
    expect(await say(client, 'hello')).toBe('hello');
    expect(fixture.proxy.url).toBe(fixture.echo.url.replace(/:\d+/, `:${new URL(fixture.proxy.url).port}`));
    client.end('bye');
    expect(await hear(client)).toBe('bye');
    await once(client, 'close');
    await askUntil('the server sees the client disconnect', async () => fixture.echo.sockets.size === 0);
  });

  it('cuts all connections, and still accepts new ones', async () => {
    const client = await fixture.connect();
    await say(client, 'hello');
    const cut = failure(client);
    fixture.proxy.cut();
    expect(await cut).toBe('ECONNRESET');
    await askUntil('the server is disconnected', async () => fixture.echo.sockets.size === 0);
    expect(await say(await fixture.connect(), 'again')).toBe('again');
  });

  it.each(['toServer', 'both'] as const)('holds requests in a black hole (%s) until heal()', async (direction) => {
    const client = await fixture.connect();
    await say(client, 'hello');
    fixture.proxy.blackhole(direction);
    client.write('lost?');
    await fixture.passedBy();
    expect(fixture.echo.read).toEqual(['hello']);
    const reply = hear(client);
    await fixture.proxy.heal();
    expect(await reply).toBe('lost?');
  });

  it('holds replies in a black hole to the client, while the server still receives requests', async () => {
    const client = await fixture.connect();
    await say(client, 'hello');
    const received: string[] = [];
    client.on('data', (chunk: Buffer) => received.push(chunk.toString()));
    fixture.proxy.blackhole('toClient');
    client.write('done?');
    await askUntil('the server has read the request', async () => fixture.echo.read.includes('done?'));
    await fixture.passedBy();
    expect(received).toEqual([]);
    const reply = hear(client);
    await fixture.proxy.heal();
    expect(await reply).toBe('done?');
  });

  it('hides a client disconnect from the server during a black hole', async () => {
    const client = await fixture.connect();
    await say(client, 'hello');
    fixture.proxy.blackhole('toServer');
    client.resetAndDestroy();
    await once(client, 'close');
    await fixture.passedBy();
    expect(fixture.echo.sockets.size).toBe(1);
    await fixture.proxy.heal();
    await askUntil('the server sees the client disconnect', async () => fixture.echo.sockets.size === 0);
  });

  it('forwards what the filter returns', async () => {
    const client = await fixture.connect();
    fixture.proxy.filter((direction, chunk) => {
      if (chunk.includes('drop')) return undefined;
      return direction === 'toServer' ? Buffer.from(`${chunk.toString()}!`) : chunk;
    });
    client.write('drop');
    await fixture.passedBy();
    expect(await say(client, 'pass')).toBe('pass!');
    expect(fixture.echo.read).toEqual(['pass!']);
  });

  it('drops the reply to a processed request, and resets only that connection', async () => {
    const [client, other] = [await fixture.connect(), await fixture.connect()];
    const lost = fixture.proxy.dropNextReply((request) => request.includes('buy'));
    expect(await say(other, 'ping')).toBe('ping');
    const failed = failure(client);
    client.write('buy');
    expect((await lost).toString()).toBe('buy');
    expect(await failed).toBe('ECONNRESET');
    expect(fixture.echo.read).toEqual(['ping', 'buy']);
    expect(await say(other, 'buy')).toBe('buy');
  });

  it('refuses new connections, keeps existing ones, and listens again after heal()', async () => {
    const client = await fixture.connect();
    fixture.proxy.refuse();
    await expect(fixture.connect()).rejects.toThrow('ECONNREFUSED');
    expect(await say(client, 'still here')).toBe('still here');
    await fixture.proxy.heal();
    expect(await say(await fixture.connect(), 'back')).toBe('back');
  });

  it('resets the client connection if the server is down', async () => {
    fixture.echo.stop();
    expect(await failure(await fixture.connect())).toBe('ECONNRESET');
  });

  it('routes new connections to another server after retarget(), and keeps its URL', async () => {
    const moved = await Echo.start();
    const client = await fixture.connect();
    const { url } = fixture.proxy;
    fixture.proxy.retarget(moved.url);
    expect(fixture.proxy.url).toBe(url);
    await say(client, 'to the old one');
    await say(await fixture.connect(), 'to the new one');
    expect([fixture.echo.read, moved.read]).toEqual([['to the old one'], ['to the new one']]);
    moved.stop();
  });

  it('applies a toxic to existing and new connections, in the given direction, until it is removed', async () => {
    const clients = [await fixture.connect()];
    const added = fixture.proxy.add(latency({ latencyMs: 3_600_000 }), 'toClient');
    clients.push(await fixture.connect());
    const received: string[] = [];
    const replies = clients.map(async (client, i) => received.push(await say(client, `in an hour ${String(i)}`)));
    await askUntil('the server has read both requests', async () => fixture.echo.read.length === 2);
    await fixture.passedBy();
    expect(received).toEqual([]);
    added.remove();
    await Promise.all(replies);
    expect(received.sort()).toEqual(['in an hour 0', 'in an hour 1']);
    expect(await say(clients[0]!, 'no delay')).toBe('no delay');
  });

  it('chains toxics, and passes data held by a removed toxic through the remaining ones', async () => {
    const client = await fixture.connect();
    const [first] = [30, 20].map((latencyMs) => fixture.proxy.add(latency({ latencyMs }), 'toServer'));
    const since = performance.now();
    await say(client, 'both');
    expect(performance.now() - since).toBeGreaterThanOrEqual(50);
    const reply = say(client, 'the second');
    const removedAt = performance.now();
    first?.remove();
    await reply;
    expect(performance.now() - removedAt).toBeGreaterThanOrEqual(20);
  });

  it('can apply a toxic permanently to existing connections without affecting new ones', async () => {
    const client = await fixture.connect();
    await say(client, 'hello');
    fixture.proxy.strike(timeout({ ms: 0 }));
    expect(await say(await fixture.connect(), 'ping')).toBe('ping');
    client.write('lost');
    await fixture.proxy.heal();
    await fixture.passedBy();
    expect(fixture.echo.read).toEqual(['hello', 'ping']);
  });

  it('forwards nothing on frozen connections, even after heal()', async () => {
    const client = await fixture.connect();
    await say(client, 'hello');
    fixture.proxy.freeze();
    client.write('lost');
    await fixture.proxy.heal();
    await fixture.passedBy();
    expect(fixture.echo.read).toEqual(['hello']);
    expect(fixture.echo.sockets.size).toBe(1);
  });
});
