import type { Socket } from 'node:net';
import { createSeededRandom } from '../random.js';
import { pollUntil } from '../timing/poll-until.js';
import { EchoFixture, nextErrorCode, RESET_OUTCOMES, recordTraffic, sendAndReceive } from './echo.fixture.js';
import { lostReplies } from './toxics.js';

describe('lostReplies', () => {
  let fixture: EchoFixture;
  let client: Socket;

  beforeEach(async () => {
    fixture = await EchoFixture.start();
    client = await fixture.connect();
  });

  afterEach(() => fixture.stop());

  const isPurchase = (request: Buffer): boolean => request.includes('buy');

  it('drops at most `times` replies, after the server has processed the requests', async () => {
    const lost: string[] = [];
    fixture.proxy.add(lostReplies({ matches: isPurchase, times: 2, onLost: (chunk) => lost.push(String(chunk)) }));
    for (const text of ['buy 1', 'buy 2']) {
      const socket = await fixture.connect();
      expect(await sendAndReceive(socket, 'ping')).toBe('ping');
      const failed = nextErrorCode(socket);
      socket.write(text);
      expect(await failed).toBe('ECONNRESET');
    }
    expect(await sendAndReceive(client, 'buy 3')).toBe('buy 3');
    expect(lost).toEqual(['buy 1', 'buy 2']);
    expect(fixture.echo.received).toEqual(['ping', 'buy 1', 'ping', 'buy 2', 'buy 3']);
  });

  it('drops one reply per call of dropNextReply', async () => {
    for (const text of ['buy 1', 'buy 2']) {
      const lost = fixture.proxy.dropNextReply(isPurchase);
      const socket = await fixture.connect();
      const failed = nextErrorCode(socket);
      socket.write(text);
      expect(await failed).toBe('ECONNRESET');
      expect(String(await lost)).toBe(text);
    }
    expect(await sendAndReceive(client, 'buy 3')).toBe('buy 3');
  });

  it('keeps the connection open in silence mode, and forwards no later reply because TCP preserves order', async () => {
    const { chunks, over } = recordTraffic(client);
    const lost = fixture.proxy.dropNextReply(isPurchase, { how: 'silence' });
    client.write('buy');
    expect(String(await lost)).toBe('buy');
    client.write('ping');
    await pollUntil('the server has read the request', async () => fixture.echo.received.includes('ping'));
    await fixture.waitForDelivery();
    expect([chunks, fixture.echo.sockets.size]).toEqual([[], 1]);
    expect(await sendAndReceive(await fixture.connect(), 'buy')).toBe('buy');
    await fixture.proxy.heal();
    expect(await over).toBe('ECONNRESET');
  });

  it('forwards the chunks that precede the one that isReply selects', async () => {
    await sendAndReceive(client, 'hello');
    const isReply = (chunk: Buffer, request: Buffer): boolean => chunk.equals(request);
    const lost = fixture.proxy.dropNextReply(isPurchase, { isReply });
    const [server] = fixture.echo.sockets;
    const { chunks, over } = recordTraffic(client);
    fixture.proxy.filter((direction, chunk) => {
      if (direction === 'toServer') server?.write('an event');
      return chunk;
    });
    client.write('buy');
    expect(String(await lost)).toBe('buy');
    expect(RESET_OUTCOMES).toContain(await over);
    expect(String(Buffer.concat(chunks))).toBe('an event');
  });

  it('drops the same random replies for the same seed', async () => {
    const outcomes = async (seed: number): Promise<boolean[]> => {
      const random = createSeededRandom(seed);
      const added = fixture.proxy.add(lostReplies({ matches: () => random() < 0.3 }));
      const results: boolean[] = [];
      for (let i = 0; i < 30; i++) {
        const socket = await fixture.connect();
        results.push(
          await sendAndReceive(socket, 'buy').then(
            () => true,
            () => false,
          ),
        );
      }
      added.remove();
      return results;
    };
    const first = await outcomes(1);
    expect(new Set(first)).toEqual(new Set([true, false]));
    expect(await outcomes(1)).toEqual(first);
    expect(await outcomes(2)).not.toEqual(first);
  });
});
