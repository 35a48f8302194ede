// Child process of node-redis.slow.spec.ts. It waits for a lock, closes everything, and must then exit by itself.
// Usage: node node-redis.child.mjs <package> <Redis URL>
import { Locker } from 'nestjs-locked/core';
import { redis } from 'nestjs-locked/redis';

const [name, url] = process.argv.slice(2);
const { createClient } = await import(name);
const client = await createClient({ url }).connect();
const [holder, waiter, brief] = [1, 2, 3].map(() => new Locker(redis({ client })));

const held = await holder.acquire(name);
const waiting = waiter.using(name, () => undefined);
while ((await client.sendCommand(['PUBSUB', 'CHANNELS'])).length === 0);
await held.release();
await waiting;
await Promise.all([holder.close(), waiter.close()]);

// This backend closes while its second connection is still being opened.
const refused = brief.acquire(name).catch(() => undefined);
await Promise.all([brief.backend.close(), brief.close({ drain: 0 }), refused]);

await client.quit();
// An unreferenced timer only fires if something else keeps the process alive.
setTimeout(() => {
  console.log(`Still running because of: ${process.getActiveResourcesInfo().join(', ')}`);
  process.exit(1);
}, 5_000).unref();
