// Child process of refresh.spec.ts, in which many callers request the same cached value concurrently. It reports each
// load that it starts, and the spec decides when the load finishes.
// Usage: node refresh.child.mjs <backend URL> <Redis URL of the cache>
import { Redis } from 'ioredis';
import { lockChannels, Locker } from 'nestjs-locked/core';
import { openBackend } from '../../support/processes/open-backend.mjs';

const [url, cacheUrl] = process.argv.slice(2);
const locks = new Locker(await openBackend(url));
const redis = new Redis(cacheUrl);
const cache = {
  get: async (key) => JSON.parse((await redis.get(key)) ?? 'null'),
  set: (key, value, ttlMs) => redis.set(key, JSON.stringify(value), 'PX', ttlMs),
};
const pendingLoads = [];
// Reports timeouts and lost leases. The label of each lock is the key of its value.
for (const channel of ['trouble', 'lost', 'refused']) {
  lockChannels[channel].subscribe(({ label, error, reason, code }) => {
    // A final background refresh may have just started when the locker closes.
    if (code === 'LOCK_SHUTDOWN') return;
    if (process.connected) process.send({ key: label, type: 'error', cause: `${channel}: ${error ?? reason ?? code}` });
  });
}

const commands = {
  async request({ key, callers, options }) {
    const load = () =>
      new Promise((resolve) => {
        pendingLoads.push({ key, resolve });
        process.send({ key, type: 'loading' });
      });
    const results = Array.from({ length: callers }, () => locks.refresh(cache, key, { ...options, label: key }, load));
    process.send({ key, type: 'requested' });
    process.send({ key, type: 'resolved', values: [...new Set(await Promise.all(results))] });
  },
  async loaded({ key, value }) {
    for (const load of pendingLoads) if (load.key === key) load.resolve(value);
  },
  async close() {
    await locks.close();
    await redis.quit();
    process.disconnect();
  },
};

process.on('message', ({ command, ...input }) => commands[command](input));
// Thousands of callers keep the event loop busy, which would delay a handshake beyond its timeout. LockModule also
// connects at startup.
await Promise.all([redis.ping(), locks.ping()]);
process.send('ready');
