import type { Socket } from 'node:net';
import { askUntil } from '../timing/ask-until.js';
import { EchoStage, failure, OVER, overhear, say } from './echo.stage.js';
import { cutAtByte, halfOpen, limitData, resetPeer, timeout, withToxicity } from './toxics.js';

describe('toxics that end connections', () => {
  let stage: EchoStage;
  let client: Socket;

  beforeEach(async () => {
    stage = await EchoStage.start();
    client = await stage.connect();
    await say(client, 'hello');
  });

  afterEach(() => stage.stop());

  const untilServerIsAlone = (): Promise<void> =>
    askUntil('the server has lost the client', async () => stage.echo.sockets.size === 0);

  it('timeout: what is sent is lost, and the connection is closed when its time is up', async () => {
    const { chunks, over } = overhear(client);
    const since = performance.now();
    stage.proxy.add(timeout({ ms: 50 }));
    client.write('lost');
    expect(await over).toBe('end');
    expect(performance.now() - since).toBeGreaterThanOrEqual(50);
    await untilServerIsAlone();
    expect([stage.echo.read, chunks]).toEqual([['hello'], []]);
  });

  it('timeout 0: the connection is closed when the toxic is removed, because something may be missing', async () => {
    const { over } = overhear(client);
    const added = stage.proxy.add(timeout({ ms: 0 }), 'toServer');
    client.write('lost');
    await stage.passedBy();
    expect(stage.echo.sockets.size).toBe(1);
    added.remove();
    expect(await over).toBe('end');
    expect(stage.echo.read).toEqual(['hello']);
  });

  it('reset_peer: a reset for both sides, instead of what was to pass', async () => {
    const since = performance.now();
    stage.proxy.add(resetPeer({ ms: 50 }), 'toServer');
    const failed = failure(client);
    client.write('lost');
    expect(await failed).toBe('ECONNRESET');
    expect(performance.now() - since).toBeGreaterThanOrEqual(50);
    await untilServerIsAlone();
    expect(stage.echo.read).toEqual(['hello']);
  });

  it('reset_peer on a share of the connections: the others are well', async () => {
    const lots = [0.9, 0.1, 0.9];
    const random = (): number => lots.shift() ?? 1;
    stage.proxy.add(withToxicity(0.5, resetPeer(), random));
    const clients = [client, await stage.connect(), await stage.connect()];
    const outcomes = clients.map((one) =>
      say(one, 'well?').catch((error: unknown) => (error as NodeJS.ErrnoException).code),
    );
    expect(await Promise.all(outcomes)).toEqual(['well?', 'ECONNRESET', 'well?']);
  });

  it.each([7, 10])('limit_data: closes when %d bytes have passed, on each connection', async (bytes) => {
    stage.proxy.add(limitData({ bytes }), 'toClient');
    for (const one of [client, await stage.connect()]) {
      const { chunks, over } = overhear(one);
      one.write('0123456789');
      expect(await over).toBe('end');
      expect(Buffer.concat(chunks).toString()).toBe('0123456789'.slice(0, bytes));
    }
    await untilServerIsAlone();
  });

  it.each([1, 5, 10])('cut at byte %d to the client: those before it pass, and both sides are reset', async (byte) => {
    let cuts = 0;
    stage.proxy.add(cutAtByte({ direction: 'toClient', byte, onCut: () => cuts++ }));
    for (const one of [client, await stage.connect()]) {
      const { chunks, over } = overhear(one);
      one.write('0123456789');
      expect(OVER).toContain(await over);
      expect(Buffer.concat(chunks).toString()).toBe('0123456789'.slice(0, byte - 1));
    }
    expect(cuts).toBe(2);
    await untilServerIsAlone();
  });

  it('cut at a byte, and removed when it is: nothing that comes later passes before the reset', async () => {
    const cut = stage.proxy.add(cutAtByte({ direction: 'toClient', byte: 3, onCut: () => cut.remove() }));
    const { chunks, over } = overhear(client);
    const server = [...stage.echo.sockets][0]!;
    stage.proxy.filter((direction, chunk) => {
      if (direction === 'toClient') server.write('later');
      return chunk;
    });
    client.write('now');
    expect(OVER).toContain(await over);
    expect(Buffer.concat(chunks).toString()).toBe('no');
    expect(await say(await stage.connect(), 'well')).toBe('well');
  });

  it('cut at a byte, so many times', async () => {
    stage.proxy.add(cutAtByte({ direction: 'toServer', byte: 1, times: 1 }));
    const { over } = overhear(client);
    client.write('cut');
    expect(OVER).toContain(await over);
    expect(await say(await stage.connect(), 'well')).toBe('well');
  });

  it('cut at a byte that does not come: all passes', async () => {
    stage.proxy.add(cutAtByte({ direction: 'toClient', byte: 11 }));
    expect(await say(client, '0123456789')).toBe('0123456789');
    expect(await say(await stage.connect(), '0123456789')).toBe('0123456789');
  });

  it.each(['toServer', 'toClient'] as const)('cut at a byte %s, counted since a request', async (direction) => {
    const since = (request: Buffer): boolean => request.includes('now');
    stage.proxy.add(cutAtByte({ direction, byte: 3, since }));
    expect(await say(client, 'not yet')).toBe('not yet');
    const { chunks, over } = overhear(client);
    client.write('now');
    expect(OVER).toContain(await over);
    await untilServerIsAlone();
    const heard = Buffer.concat(chunks).toString();
    expect({ toServer: stage.echo.read[2], toClient: heard }[direction]).toBe('no');
  });

  it('half-open to the client: the server has lost it, and it is not told', async () => {
    const { over } = overhear(client);
    stage.proxy.strike(halfOpen({ believer: 'client' }));
    await untilServerIsAlone();
    client.write('lost');
    const told: string[] = [];
    void over.then((how) => told.push(how));
    await stage.passedBy();
    expect(told).toEqual([]);
    expect(stage.echo.read).toEqual(['hello']);
    expect(await say(await stage.connect(), 'well')).toBe('well');
  });

  it('half-open to the server: the client has lost it, and the server is told when the toxic is removed', async () => {
    const { over } = overhear(client);
    const added = stage.proxy.add(halfOpen({ believer: 'server' }));
    expect(await over).toBe('ECONNRESET');
    await stage.passedBy();
    expect(stage.echo.sockets.size).toBe(1);
    added.remove();
    await untilServerIsAlone();
  });
});
