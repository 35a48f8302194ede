import { setImmediate } from 'node:timers/promises';
import { LockBackendError, Locker } from '../../../lib/core/index.js';
import { prepareSettings } from '../../../lib/core/prepared-calls.js';
import { deliverLocalEvent } from '../../../lib/nest/messages/delivery.js';
import { MemoryBackend } from '../../../lib/backends/memory/memory.backend.js';

it('keeps the order of local events if the transaction of the first one fails to begin', async () => {
  const locker = new Locker(new MemoryBackend());
  const handled: number[] = [];
  let attempts = 0;

  const deliver = (id: number): Promise<unknown> =>
    deliverLocalEvent({
      handler: 'Listener.onSold',
      locker,
      settings: prepareSettings(locker),
      limitsWait: false,
      resolveKeys: () => 'stock',
      body: () => handled.push(id),
      // Imitates BEGIN.
      wrap: (start) => async (lease) => {
        await setImmediate();
        if (++attempts === 1) throw new LockBackendError('down', { outcome: 'not-applied' });
        return start(lease);
      },
    });

  await Promise.all([1, 2, 3].map(deliver));
  await locker.close();
  expect(handled).toEqual([1, 2, 3]);
});
