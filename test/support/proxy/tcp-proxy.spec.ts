import { once } from 'node:events';
import { askUntil } from '../timing/ask-until.js';
import { Echo } from './echo.js';
import { EchoStage, failure, hear, say } from './echo.stage.js';
import { latency, timeout } from './toxics.js';

describe('TcpProxy', () => {
  let stage: EchoStage;

  beforeEach(async () => {
    stage = await EchoStage.start();
  });

  afterEach(() => stage.stop());

  it('hands through what both sides say, and that one has ended', async () => {
    const client = await stage.connect();
    expect(await say(client, 'hello')).toBe('hello');
    expect(stage.proxy.url).toBe(stage.echo.url.replace(/:\d+/, `:${new URL(stage.proxy.url).port}`));
    client.end('bye');
    expect(await hear(client)).toBe('bye');
    await once(client, 'close');
    await askUntil('the server hears that the client has gone', async () => stage.echo.sockets.size === 0);
  });

  it('cuts all connections, and takes new ones', async () => {
    const client = await stage.connect();
    await say(client, 'hello');
    const cut = failure(client);
    stage.proxy.cut();
    expect(await cut).toBe('ECONNRESET');
    await askUntil('the server is cut off', async () => stage.echo.sockets.size === 0);
    expect(await say(await stage.connect(), 'again')).toBe('again');
  });

  it.each(['toServer', 'both'] as const)('a black hole %s keeps requests until it is healed', async (direction) => {
    const client = await stage.connect();
    await say(client, 'hello');
    stage.proxy.blackhole(direction);
    client.write('lost?');
    await stage.passedBy();
    expect(stage.echo.read).toEqual(['hello']);
    const answer = hear(client);
    await stage.proxy.heal();
    expect(await answer).toBe('lost?');
  });

  it('a black hole to the client keeps replies, the server does its part', async () => {
    const client = await stage.connect();
    await say(client, 'hello');
    const heard: string[] = [];
    client.on('data', (chunk: Buffer) => heard.push(chunk.toString()));
    stage.proxy.blackhole('toClient');
    client.write('done?');
    await askUntil('the server has read it', async () => stage.echo.read.includes('done?'));
    await stage.passedBy();
    expect(heard).toEqual([]);
    const answer = hear(client);
    await stage.proxy.heal();
    expect(await answer).toBe('done?');
  });

  it('a black hole leaves the server with the connection of a client that has gone', async () => {
    const client = await stage.connect();
    await say(client, 'hello');
    stage.proxy.blackhole('toServer');
    client.resetAndDestroy();
    await once(client, 'close');
    await stage.passedBy();
    expect(stage.echo.sockets.size).toBe(1);
    await stage.proxy.heal();
    await askUntil('the server hears of it', async () => stage.echo.sockets.size === 0);
  });

  it('passes what a filter makes of it', async () => {
    const client = await stage.connect();
    stage.proxy.filter((direction, chunk) => {
      if (chunk.includes('drop')) return undefined;
      return direction === 'toServer' ? Buffer.from(`${chunk.toString()}!`) : chunk;
    });
    client.write('drop');
    await stage.passedBy();
    expect(await say(client, 'pass')).toBe('pass!');
    expect(stage.echo.read).toEqual(['pass!']);
  });

  it('loses the reply to a request that was served, and with it the connection', async () => {
    const [client, other] = [await stage.connect(), await stage.connect()];
    const lost = stage.proxy.dropNextReply((request) => request.includes('buy'));
    expect(await say(other, 'look')).toBe('look');
    const failed = failure(client);
    client.write('buy');
    expect((await lost).toString()).toBe('buy');
    expect(await failed).toBe('ECONNRESET');
    expect(stage.echo.read).toEqual(['look', 'buy']);
    expect(await say(other, 'buy')).toBe('buy');
  });

  it('refuses new connections, keeps those that there are, and listens again once it is healed', async () => {
    const client = await stage.connect();
    stage.proxy.refuse();
    await expect(stage.connect()).rejects.toThrow('ECONNREFUSED');
    expect(await say(client, 'still here')).toBe('still here');
    await stage.proxy.heal();
    expect(await say(await stage.connect(), 'back')).toBe('back');
  });

  it('resets connections to a server that is not there', async () => {
    stage.echo.stop();
    expect(await failure(await stage.connect())).toBe('ECONNRESET');
  });

  it('new connections go to another server once it has moved; its clients go on naming it as before', async () => {
    const moved = await Echo.start();
    const client = await stage.connect();
    const { url } = stage.proxy;
    stage.proxy.retarget(moved.url);
    expect(stage.proxy.url).toBe(url);
    await say(client, 'to the old one');
    await say(await stage.connect(), 'to the new one');
    expect([stage.echo.read, moved.read]).toEqual([['to the old one'], ['to the new one']]);
    moved.stop();
  });

  it('a toxic befalls the connections that there are and new ones, in its direction, until it is removed', async () => {
    const clients = [await stage.connect()];
    const added = stage.proxy.add(latency({ latencyMs: 3_600_000 }), 'toClient');
    clients.push(await stage.connect());
    const heard: string[] = [];
    const answers = clients.map(async (client, i) => heard.push(await say(client, `in an hour ${String(i)}`)));
    await askUntil('both have passed one way', async () => stage.echo.read.length === 2);
    await stage.passedBy();
    expect(heard).toEqual([]);
    added.remove();
    await Promise.all(answers);
    expect(heard.sort()).toEqual(['in an hour 0', 'in an hour 1']);
    expect(await say(clients[0]!, 'at once')).toBe('at once');
  });

  it('toxics add up, and what one has held back still passes the others when it is removed', async () => {
    const client = await stage.connect();
    const [first] = [30, 20].map((latencyMs) => stage.proxy.add(latency({ latencyMs }), 'toServer'));
    const since = performance.now();
    await say(client, 'both');
    expect(performance.now() - since).toBeGreaterThanOrEqual(50);
    const answer = say(client, 'the second');
    const removedAt = performance.now();
    first?.remove();
    await answer;
    expect(performance.now() - removedAt).toBeGreaterThanOrEqual(20);
  });

  it('strikes the connections that there are, for good: new ones are well', async () => {
    const client = await stage.connect();
    await say(client, 'hello');
    stage.proxy.strike(timeout({ ms: 0 }));
    expect(await say(await stage.connect(), 'well')).toBe('well');
    client.write('lost');
    await stage.proxy.heal();
    await stage.passedBy();
    expect(stage.echo.read).toEqual(['hello', 'well']);
  });

  it('frozen connections let nothing through, healed or not', async () => {
    const client = await stage.connect();
    await say(client, 'hello');
    stage.proxy.freeze();
    client.write('lost');
    await stage.proxy.heal();
    await stage.passedBy();
    expect(stage.echo.read).toEqual(['hello']);
    expect(stage.echo.sockets.size).toBe(1);
  });
});
