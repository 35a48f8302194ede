import { Readable } from 'node:stream';
import { lockPromise } from '../../../lib/nest/results/locked-result.js';
import type { RunUnderLock } from '../../../lib/nest/results/run-under-lock.js';

describe('a stream returned by a locked method', () => {
  it('is closed and releases the lock when the client disconnects, even if NestJS just stops reading', async () => {
    let isHeld = true;
    const runUnderLock: RunUnderLock = async (work) => {
      const result = await work({ signal: new AbortController().signal } as never);
      isHeld = false;
      return result;
    };
    const disconnect = new AbortController();
    const stream = new Readable({ read: () => undefined });
    const closed = new Promise((resolve) => stream.once('close', resolve));
    const options = { stopsWhenLost: true, disconnectSignal: disconnect.signal };
    expect(await lockPromise(runUnderLock, () => stream, options)).toBe(stream);
    expect(isHeld).toBe(true);
    disconnect.abort();
    await closed;
    await new Promise(setImmediate);
    expect(isHeld).toBe(false);
  });
});
