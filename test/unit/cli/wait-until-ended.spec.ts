import { MemoryBackend } from '../../../lib/backends/memory/memory.backend.js';
import { waitUntilEnded } from '../../../lib/cli/revoke/wait-until-ended.js';
import { Locker } from '../../../lib/core/index.js';

it('does not mistake a grant that ends during the check for a new holder', async () => {
  const backend = new MemoryBackend();
  const [holder, operator] = [new Locker(backend, { heartbeat: false }), new Locker(backend)];
  const lease = await holder.acquire('a');
  const [grant] = (await holder.inspect('a')).holders;
  const inspect = backend.inspect.bind(backend);
  backend.inspect = async (key) => {
    const holds = await inspect(key);
    await lease.release();
    return holds;
  };
  expect(await waitUntilEnded(operator, 'a', grant!, 10_000)).toMatchObject({ state: 'free' });
});

it('keeps waiting for a read lock of which only one reader has ended', async () => {
  const locker = new Locker(new MemoryBackend());
  await locker.acquire('a', { mode: 'shared' });
  const second = await locker.acquire('a', { mode: 'shared' });
  const [grant] = (await locker.inspect('a')).holders;
  await second.release();
  expect(await waitUntilEnded(locker, 'a', grant!, 0)).toBeUndefined();
  await locker.close({ drain: 0 });
});
