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
