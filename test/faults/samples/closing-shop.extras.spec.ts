import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { runNode } from '../../support/processes/run-node.js';

it('the flash sale leaves no process running if a worker restarts while the shop closes', async () => {
  const folder = await mkdtemp(join(tmpdir(), 'closing-shop-'));
  const env = {
    ...process.env,
    DATABASE_URL: `sqlite:${join(folder, 'shop.db')}`,
    LOCK_URL: `sqlite:${join(folder, 'locks.db')}`,
  };
  try {
    const { code, output } = await runNode(['test/faults/samples/closing-shop.child.mjs'], { env });
    expect({ code, output }).toEqual({ code: 0, output: 'closed\n' });
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}, 60_000);
