import { Readable } from 'node:stream';
import { lockPromise, type RunUnderLock } from '../../../lib/nest/results/locked-result.js';

describe('a stream under a lock', () => {
  it('ends with its client, also where NestJS stops reading and says nothing', async () => {
    let isHeld = true;
    const underLock: RunUnderLock = async (work) => {
      const result = await work({ signal: new AbortController().signal } as never);
      isHeld = false;
      return result;
    };
    const client = new AbortController();
    const stream = new Readable({ read: () => undefined });
    const closed = new Promise((resolve) => stream.once('close', resolve));
    const reading = { stopsWhenLost: true, client: client.signal };
    expect(await lockPromise(underLock, () => stream, reading)).toBe(stream);
    expect(isHeld).toBe(true);
    client.abort();
    await closed;
    await new Promise(setImmediate);
    expect(isHeld).toBe(false);
  });
});
