// A process of which many callers ask for one cached value at once: node refresh.child.mjs <lock store> <Redis of the cache>. It tells
// when it loads a value, and is told when that has come. Started by refresh.spec.ts.
import { Redis } from 'ioredis';
import { lockChannels, Locker } from 'nestjs-locked/core';
import { openStore } from '../support/processes/open-store.mjs';

const [url, cacheUrl] = process.argv.slice(2);
const locks = new Locker(await openStore(url));
const redis = new Redis(cacheUrl);
const cache = {
  get: async (key) => JSON.parse((await redis.get(key)) ?? 'null'),
  set: (key, value, ttlMs) => redis.set(key, JSON.stringify(value), 'PX', ttlMs),
};
const loading = [];
// Reports timeouts and lost leases. The label of each lock is the key of its value.
for (const trouble of ['trouble', 'lost', 'refused']) {
  lockChannels[trouble].subscribe(({ label, error, reason, code }) => {
    // Behind the answers a last one may just have begun to look when all is closed.
    if (code === 'LOCK_SHUTDOWN') return;
    if (process.connected) process.send({ key: label, what: 'error', why: `${trouble}: ${error ?? reason ?? code}` });
  });
}

const commands = {
  async ask({ key, callers, options }) {
    const load = () =>
      new Promise((resolve) => {
        loading.push({ key, resolve });
        process.send({ key, what: 'loads' });
      });
    const answers = Array.from({ length: callers }, () => locks.refresh(cache, key, { ...options, label: key }, load));
    process.send({ key, what: 'asked' });
    process.send({ key, what: 'answered', values: [...new Set(await Promise.all(answers))] });
  },
  async loaded({ key, value }) {
    for (const one of loading) if (one.key === key) one.resolve(value);
  },
  async close() {
    await locks.close();
    await redis.quit();
    process.disconnect();
  },
};

process.on('message', ({ command, ...input }) => commands[command](input));
// Thousands of callers keep the event loop busy, which would delay the handshake beyond the timeout of the cache.
await redis.ping();
process.send('ready');
