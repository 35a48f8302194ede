import type { Socket } from 'node:net';
import { pollUntil } from '../timing/poll-until.js';
import { EchoFixture, nextErrorCode, RESET_OUTCOMES, recordTraffic, sendAndReceive } from './echo.fixture.js';
import { cutAtByte, halfOpen, limitData, resetPeer, timeout, withToxicity } from './toxics.js';

describe('toxics that end connections', () => {
  let fixture: EchoFixture;
  let client: Socket;

  beforeEach(async () => {
    fixture = await EchoFixture.start();
    client = await fixture.connect();
    await sendAndReceive(client, 'hello');
  });

  afterEach(() => fixture.stop());

  const untilServerIsDisconnected = (): Promise<void> =>
    pollUntil('the server has no connections', async () => fixture.echo.sockets.size === 0);

  it('timeout discards data and closes the connection after the given time', async () => {
    const { chunks, over } = recordTraffic(client);
    const since = performance.now();
    fixture.proxy.add(timeout({ ms: 50 }));
    client.write('lost');
    expect(await over).toBe('end');
    expect(performance.now() - since).toBeGreaterThanOrEqual(50);
    await untilServerIsDisconnected();
    expect([fixture.echo.received, chunks]).toEqual([['hello'], []]);
  });

  it('timeout with 0 ms closes the connection when the toxic is removed, because data may be missing', async () => {
    const { over } = recordTraffic(client);
    const added = fixture.proxy.add(timeout({ ms: 0 }), 'toServer');
    client.write('lost');
    await fixture.waitForDelivery();
    expect(fixture.echo.sockets.size).toBe(1);
    added.remove();
    expect(await over).toBe('end');
    expect(fixture.echo.received).toEqual(['hello']);
  });

  it('resetPeer resets both sides instead of forwarding data', async () => {
    const since = performance.now();
    fixture.proxy.add(resetPeer({ ms: 50 }), 'toServer');
    const failed = nextErrorCode(client);
    client.write('lost');
    expect(await failed).toBe('ECONNRESET');
    expect(performance.now() - since).toBeGreaterThanOrEqual(50);
    await untilServerIsDisconnected();
    expect(fixture.echo.received).toEqual(['hello']);
  });

  it('resetPeer with a toxicity affects only a share of the connections', async () => {
    const draws = [0.9, 0.1, 0.9];
    const random = (): number => draws.shift() ?? 1;
    fixture.proxy.add(withToxicity(0.5, resetPeer(), random));
    const clients = [client, await fixture.connect(), await fixture.connect()];
    const outcomes = clients.map((socket) =>
      sendAndReceive(socket, 'ping').catch((error: unknown) => (error as NodeJS.ErrnoException).code),
    );
    expect(await Promise.all(outcomes)).toEqual(['ping', 'ECONNRESET', 'ping']);
  });

  it.each([7, 10])('limitData closes each connection after %d bytes', async (bytes) => {
    fixture.proxy.add(limitData({ bytes }), 'toClient');
    for (const socket of [client, await fixture.connect()]) {
      const { chunks, over } = recordTraffic(socket);
      socket.write('0123456789');
      expect(await over).toBe('end');
      expect(Buffer.concat(chunks).toString()).toBe('0123456789'.slice(0, bytes));
    }
    await untilServerIsDisconnected();
  });

  it.each([1, 5, 10])('cutAtByte forwards the bytes before byte %d, then resets both sides', async (byte) => {
    let cuts = 0;
    fixture.proxy.add(cutAtByte({ direction: 'toClient', byte, onCut: () => cuts++ }));
    for (const socket of [client, await fixture.connect()]) {
      const { chunks, over } = recordTraffic(socket);
      socket.write('0123456789');
      expect(RESET_OUTCOMES).toContain(await over);
      expect(Buffer.concat(chunks).toString()).toBe('0123456789'.slice(0, byte - 1));
    }
    expect(cuts).toBe(2);
    await untilServerIsDisconnected();
  });

  it('cutAtByte lets no later data overtake the reset if the toxic is removed during the cut', async () => {
    const cut = fixture.proxy.add(cutAtByte({ direction: 'toClient', byte: 3, onCut: () => cut.remove() }));
    const { chunks, over } = recordTraffic(client);
    const server = [...fixture.echo.sockets][0]!;
    fixture.proxy.filter((direction, chunk) => {
      if (direction === 'toClient') server.write('later');
      return chunk;
    });
    client.write('now');
    expect(RESET_OUTCOMES).toContain(await over);
    expect(Buffer.concat(chunks).toString()).toBe('no');
    expect(await sendAndReceive(await fixture.connect(), 'ping')).toBe('ping');
  });

  it('cutAtByte cuts at most `times` connections', async () => {
    fixture.proxy.add(cutAtByte({ direction: 'toServer', byte: 1, times: 1 }));
    const { over } = recordTraffic(client);
    client.write('cut');
    expect(RESET_OUTCOMES).toContain(await over);
    expect(await sendAndReceive(await fixture.connect(), 'ping')).toBe('ping');
  });

  it('cutAtByte forwards everything if the byte is never reached', async () => {
    fixture.proxy.add(cutAtByte({ direction: 'toClient', byte: 11 }));
    expect(await sendAndReceive(client, '0123456789')).toBe('0123456789');
    expect(await sendAndReceive(await fixture.connect(), '0123456789')).toBe('0123456789');
  });

  it.each(['toServer', 'toClient'] as const)('cutAtByte %s counts from the matching request', async (direction) => {
    const since = (request: Buffer): boolean => request.includes('now');
    fixture.proxy.add(cutAtByte({ direction, byte: 3, since }));
    expect(await sendAndReceive(client, 'not yet')).toBe('not yet');
    const { chunks, over } = recordTraffic(client);
    client.write('now');
    expect(RESET_OUTCOMES).toContain(await over);
    await untilServerIsDisconnected();
    const received = Buffer.concat(chunks).toString();
    expect({ toServer: fixture.echo.received[2], toClient: received }[direction]).toBe('no');
  });

  it('halfOpen disconnects the server without notifying the client', async () => {
    const { over } = recordTraffic(client);
    fixture.proxy.applyToExisting(halfOpen({ openSide: 'client' }));
    await untilServerIsDisconnected();
    client.write('lost');
    const endings: string[] = [];
    void over.then((ending) => endings.push(ending));
    await fixture.waitForDelivery();
    expect(endings).toEqual([]);
    expect(fixture.echo.received).toEqual(['hello']);
    expect(await sendAndReceive(await fixture.connect(), 'ping')).toBe('ping');
  });

  it('halfOpen disconnects the client, and notifies the server only when the toxic is removed', async () => {
    const { over } = recordTraffic(client);
    const added = fixture.proxy.add(halfOpen({ openSide: 'server' }));
    expect(await over).toBe('ECONNRESET');
    await fixture.waitForDelivery();
    expect(fixture.echo.sockets.size).toBe(1);
    added.remove();
    await untilServerIsDisconnected();
  });
});
