// Child process of frozen-process.extras.spec.ts. It imitates AWS Lambda: it stops itself as soon as it has answered a request.
// Usage: node frozen-process.child.mjs <Redis URL> <lease in ms>
import { setTimeout as sleep } from 'node:timers/promises';
import { createKeyv } from '@keyv/redis';
import { createCache } from 'cache-manager';
import { Locker } from 'nestjs-locked/core';
import { redis } from 'nestjs-locked/redis';

const [url, lease] = process.argv.slice(2);
const locks = new Locker(redis({ url }), { lease: Number(lease) });
const cache = createCache({ stores: [createKeyv(url, { namespace: 'cache' })] });
let version = 0;
const load = () => sleep(100, ++version);

process.on('message', async () => {
  const value = await locks.refresh(cache, 'rates', { fresh: 100, stale: '1h' }, load);
  // Sending a real response takes a moment, in which a background reload gets the lock and starts.
  await sleep(30);
  process.send(value, () => process.kill(process.pid, 'SIGSTOP'));
});
await locks.ping();
process.send('ready');
