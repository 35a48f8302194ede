import { MemoryBackend } from '../../../lib/backends/memory/memory.backend.js';
import { describeLockBackend } from '../../../lib/testing/index.js';

describeLockBackend('memory', () => {
  const backend = new MemoryBackend();
  return Promise.resolve({
    open: () => backend,
    close: () => Promise.resolve(),
    residue: () => Promise.resolve(backend.size),
  });
});
