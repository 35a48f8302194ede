import { once } from 'node:events';
import type { Socket } from 'node:net';
import { seeded } from '../../support/random.js';
import { askUntil } from '../../support/timing/ask-until.js';
import { EchoStage, overhear, say } from '../../support/proxy/echo.stage.js';
import { bandwidth, latency, packetLoss, slicer, slowClose } from '../../support/proxy/toxics.js';

describe('toxics that make things late', () => {
  let stage: EchoStage;
  let client: Socket;

  beforeEach(async () => {
    stage = await EchoStage.start();
    client = await stage.connect();
  });

  afterEach(() => stage.stop());

  /** How long it takes to hear so many bytes, in ms, and in which chunks. */
  async function timed(words: string): Promise<{ tookMs: number; chunks: readonly Buffer[] }> {
    const since = performance.now();
    const { chunks } = overhear(client);
    client.write(words);
    while (Buffer.concat(chunks).length < words.length) await once(client, 'data');
    expect(Buffer.concat(chunks).toString()).toBe(words);
    return { tookMs: performance.now() - since, chunks };
  }

  it('latency: each way', async () => {
    stage.proxy.add(latency({ latencyMs: 50 }));
    expect((await timed('late')).tookMs).toBeGreaterThanOrEqual(100);
  });

  it('latency with jitter: each time another, and the order is kept', async () => {
    const lots: number[] = [];
    const draw = seeded(7);
    const random = (): number => {
      const lot = draw();
      lots.push(lot);
      return lot;
    };
    stage.proxy.add(latency({ latencyMs: 20, jitterMs: 20, random }), 'toServer');
    const words = Array.from({ length: 20 }, (_, i) => `${String(i)},`);
    const since = performance.now();
    for (const word of words) {
      client.write(word);
      await new Promise((resolve) => setImmediate(resolve));
    }
    await askUntil('all have arrived', async () => stage.echo.read.join('') === words.join(''));
    expect(performance.now() - since).toBeGreaterThanOrEqual(40 * Math.max(...lots));
    expect(lots.length).toBeGreaterThan(1);
  });

  it('bandwidth: what is long takes long, and comes little by little', async () => {
    stage.proxy.add(bandwidth({ kbPerSecond: 100 }), 'toClient');
    const { tookMs, chunks } = await timed('x'.repeat(20_000));
    expect(tookMs).toBeGreaterThanOrEqual(200);
    expect(chunks.length).toBeGreaterThan(1);
    expect(chunks[0]?.length).toBeLessThan(20_000);
  });

  it('latency and bandwidth: one after the other', async () => {
    stage.proxy.add(latency({ latencyMs: 50 }), 'toClient');
    stage.proxy.add(bandwidth({ kbPerSecond: 100 }), 'toClient');
    expect((await timed('x'.repeat(10_000))).tookMs).toBeGreaterThanOrEqual(150);
  });

  it('slicer: in slices whose sizes the seed repeats', async () => {
    const slices = async (seed: number): Promise<number[]> => {
      const sizes: number[] = [];
      const slicing = stage.proxy.add(
        slicer({ averageBytes: 10, variation: 5, delayMs: 0.5, random: seeded(seed) }),
        'toClient',
      );
      stage.proxy.filter((direction, chunk) => {
        if (direction === 'toClient') sizes.push(chunk.length);
        return chunk;
      });
      const { tookMs } = await timed('x'.repeat(1_000));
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

  it('slow_close: an end comes late, data does not', async () => {
    stage.proxy.add(slowClose({ delayMs: 3_600_000 }), 'toServer');
    expect(await say(client, 'hello')).toBe('hello');
    client.end('bye');
    await askUntil('what came before the end has arrived', async () => stage.echo.read.includes('bye'));
    await stage.passedBy();
    expect(stage.echo.sockets.size).toBe(1);
    await stage.proxy.heal();
    await askUntil('the end has arrived', async () => stage.echo.sockets.size === 0);
  });

  it('loss of packets: they come later, twice as late each time, and what follows waits', async () => {
    const random = [true, true, false].map((isLost) => (isLost ? 0 : 1));
    const loss = packetLoss({ probability: 0.3, retransmitMs: 20, random: () => random.shift() ?? 1 });
    stage.proxy.add(loss, 'toServer');
    expect((await timed('lost twice')).tookMs).toBeGreaterThanOrEqual(60);
    expect(random).toEqual([]);
    stage.proxy.add(packetLoss({ probability: 0.3, retransmitMs: 5, random: seeded(3) }));
    const words = Array.from({ length: 200 }, (_, i) => `${String(i)},`);
    for (const word of words) {
      client.write(word);
      await new Promise((resolve) => setImmediate(resolve));
    }
    await askUntil('all have arrived', async () => stage.echo.read.slice(1).join('') === words.join(''));
  });
});
