import type { Socket } from 'node:net';
import { seeded } from '../random.js';
import { askUntil } from '../timing/ask-until.js';
import { EchoStage, failure, OVER, overhear, say } from './echo.stage.js';
import { lostReplies } from './toxics.js';

describe('replies that are lost after the server has done its part', () => {
  let stage: EchoStage;
  let client: Socket;

  beforeEach(async () => {
    stage = await EchoStage.start();
    client = await stage.connect();
  });

  afterEach(() => stage.stop());

  const isPurchase = (request: Buffer): boolean => request.includes('buy');

  it('so many times, and no more', async () => {
    const lost: string[] = [];
    stage.proxy.add(lostReplies({ matches: isPurchase, times: 2, onLost: (chunk) => lost.push(String(chunk)) }));
    for (const words of ['buy 1', 'buy 2']) {
      const one = await stage.connect();
      expect(await say(one, 'look')).toBe('look');
      const failed = failure(one);
      one.write(words);
      expect(await failed).toBe('ECONNRESET');
    }
    expect(await say(client, 'buy 3')).toBe('buy 3');
    expect(lost).toEqual(['buy 1', 'buy 2']);
    expect(stage.echo.read).toEqual(['look', 'buy 1', 'look', 'buy 2', 'buy 3']);
  });

  it('one by one, where each is asked for by itself', async () => {
    for (const words of ['buy 1', 'buy 2']) {
      const lost = stage.proxy.dropNextReply(isPurchase);
      const one = await stage.connect();
      const failed = failure(one);
      one.write(words);
      expect(await failed).toBe('ECONNRESET');
      expect(String(await lost)).toBe(words);
    }
    expect(await say(client, 'buy 3')).toBe('buy 3');
  });

  it('in silence: the connection stays, and nothing follows, as TCP keeps the order', async () => {
    const { chunks, over } = overhear(client);
    const lost = stage.proxy.dropNextReply(isPurchase, { how: 'silence' });
    client.write('buy');
    expect(String(await lost)).toBe('buy');
    client.write('look');
    await askUntil('the server has read it', async () => stage.echo.read.includes('look'));
    await stage.passedBy();
    expect([chunks, stage.echo.sockets.size]).toEqual([[], 1]);
    expect(await say(await stage.connect(), 'buy')).toBe('buy');
    await stage.proxy.heal();
    expect(await over).toBe('ECONNRESET');
  });

  it('not what comes before the reply: whoever can tell says which it is', async () => {
    await say(client, 'hello');
    const isReply = (chunk: Buffer, request: Buffer): boolean => chunk.equals(request);
    const lost = stage.proxy.dropNextReply(isPurchase, { isReply });
    const [server] = stage.echo.sockets;
    const { chunks, over } = overhear(client);
    stage.proxy.filter((direction, chunk) => {
      if (direction === 'toServer') server?.write('an event');
      return chunk;
    });
    client.write('buy');
    expect(String(await lost)).toBe('buy');
    expect(OVER).toContain(await over);
    expect(String(Buffer.concat(chunks))).toBe('an event');
  });

  it('by lot: a seed repeats which', async () => {
    const outcomes = async (seed: number): Promise<boolean[]> => {
      const random = seeded(seed);
      const added = stage.proxy.add(lostReplies({ matches: () => random() < 0.3 }));
      const all: boolean[] = [];
      for (let turn = 0; turn < 30; turn++) {
        const one = await stage.connect();
        all.push(
          await say(one, 'buy').then(
            () => true,
            () => false,
          ),
        );
      }
      added.remove();
      return all;
    };
    const first = await outcomes(1);
    expect(new Set(first)).toEqual(new Set([true, false]));
    expect(await outcomes(1)).toEqual(first);
    expect(await outcomes(2)).not.toEqual(first);
  });
});
