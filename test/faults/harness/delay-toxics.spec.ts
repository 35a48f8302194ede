import { once } from 'node:events';
import type { Socket } from 'node:net';
import { createSeededRandom } from '../../support/random.js';
import { pollUntil } from '../../support/timing/poll-until.js';
import { EchoFixture, recordTraffic, sendAndReceive } from '../../support/proxy/echo.fixture.js';
import { bandwidth, latency, packetLoss, slicer, slowClose } from '../../support/proxy/toxics.js';

describe('proxy toxics that delay data', () => {
  let fixture: EchoFixture;
  let client: Socket;

  beforeEach(async () => {
    fixture = await EchoFixture.start();
    client = await fixture.connect();
  });

  afterEach(() => fixture.stop());

  /** Sends the text, and returns how long the complete echo took and in which chunks it arrived. */
  async function timeEcho(text: string): Promise<{ tookMs: number; chunks: readonly Buffer[] }> {
    const startedAt = performance.now();
    const { chunks } = recordTraffic(client);
    client.write(text);
    while (Buffer.concat(chunks).length < text.length) await once(client, 'data');
    expect(Buffer.concat(chunks).toString()).toBe(text);
    return { tookMs: performance.now() - startedAt, chunks };
  }

  it('latency delays both directions', async () => {
    fixture.proxy.add(latency({ latencyMs: 50 }));
    expect((await timeEcho('late')).tookMs).toBeGreaterThanOrEqual(100);
  });

  it('latency with jitter varies the delay and preserves the order', async () => {
    const samples: number[] = [];
    const draw = createSeededRandom(7);
    const random = (): number => {
      const sample = draw();
      samples.push(sample);
      return sample;
    };
    fixture.proxy.add(latency({ latencyMs: 20, jitterMs: 20, random }), 'toServer');
    const messages = Array.from({ length: 20 }, (_, i) => `${String(i)},`);
    const startedAt = performance.now();
    for (const message of messages) {
      client.write(message);
      await new Promise((resolve) => setImmediate(resolve));
    }
    await pollUntil('all messages have arrived', async () => fixture.echo.received.join('') === messages.join(''));
    expect(performance.now() - startedAt).toBeGreaterThanOrEqual(40 * Math.max(...samples));
    expect(samples.length).toBeGreaterThan(1);
  });

  it('bandwidth delivers a large message slowly and in several chunks', async () => {
    fixture.proxy.add(bandwidth({ kbPerSecond: 100 }), 'toClient');
    const { tookMs, chunks } = await timeEcho('x'.repeat(20_000));
    expect(tookMs).toBeGreaterThanOrEqual(200);
    expect(chunks.length).toBeGreaterThan(1);
    expect(chunks[0]?.length).toBeLessThan(20_000);
  });

  it('latency and bandwidth add up', async () => {
    fixture.proxy.add(latency({ latencyMs: 50 }), 'toClient');
    fixture.proxy.add(bandwidth({ kbPerSecond: 100 }), 'toClient');
    expect((await timeEcho('x'.repeat(10_000))).tookMs).toBeGreaterThanOrEqual(150);
  });

  it('slicer splits data into chunks whose sizes depend only on the seed', async () => {
    const slices = async (seed: number): Promise<number[]> => {
      const sizes: number[] = [];
      const slicing = fixture.proxy.add(
        slicer({ averageBytes: 10, variation: 5, delayMs: 0.5, random: createSeededRandom(seed) }),
        'toClient',
      );
      fixture.proxy.filter((direction, chunk) => {
        if (direction === 'toClient') sizes.push(chunk.length);
        return chunk;
      });
      const { tookMs } = await timeEcho('x'.repeat(1_000));
      slicing.remove();
      expect(tookMs).toBeGreaterThanOrEqual((sizes.length - 1) * 0.5);
      return sizes;
    };
    const sizes = await slices(1);
    expect(sizes.length).toBeGreaterThan(1_000 / 15 - 1);
    expect(Math.max(...sizes)).toBeLessThanOrEqual(15);
    expect(Math.min(...sizes.slice(0, -1))).toBeGreaterThanOrEqual(5);
    expect(await slices(1)).toEqual(sizes);
    expect(await slices(2)).not.toEqual(sizes);
  });

  it('slowClose delays the close but not the data', async () => {
    fixture.proxy.add(slowClose({ delayMs: 3_600_000 }), 'toServer');
    expect(await sendAndReceive(client, 'hello')).toBe('hello');
    client.end('bye');
    await pollUntil('the data before the close has arrived', async () => fixture.echo.received.includes('bye'));
    await fixture.waitForDelivery();
    expect(fixture.echo.sockets.size).toBe(1);
    await fixture.proxy.heal();
    await pollUntil('the close has arrived', async () => fixture.echo.sockets.size === 0);
  });

  it('packetLoss doubles the delay with each retransmission and preserves the order', async () => {
    const random = [true, true, false].map((isLost) => (isLost ? 0 : 1));
    const loss = packetLoss({ probability: 0.3, retransmitMs: 20, random: () => random.shift() ?? 1 });
    fixture.proxy.add(loss, 'toServer');
    expect((await timeEcho('lost twice')).tookMs).toBeGreaterThanOrEqual(60);
    expect(random).toEqual([]);
    fixture.proxy.add(packetLoss({ probability: 0.3, retransmitMs: 5, random: createSeededRandom(3) }));
    const messages = Array.from({ length: 200 }, (_, i) => `${String(i)},`);
    for (const message of messages) {
      client.write(message);
      await new Promise((resolve) => setImmediate(resolve));
    }
    await pollUntil(
      'all messages have arrived',
      async () => fixture.echo.received.slice(1).join('') === messages.join(''),
    );
  });
});
