// Increments a counter in a file that only the lock protects. Started by redis-quorum-processes.spec.ts.
import { existsSync } from 'node:fs';
import { readFile, writeFile } from 'node:fs/promises';
import { Locker } from 'nestjs-locked/core';
import { redisQuorum } from 'nestjs-locked/redis';

const [counter, stop, ...urls] = process.argv.slice(2);
const targets = urls.map((url) => ({ url }));
const onWarning = (message) => {
  if (!message.includes('Redis has restarted')) console.warn(message);
};
const locks = new Locker(redisQuorum(targets, { onWarning }), { lease: '3s', wait: '60s' });
const tokens = [];

async function increment(lease) {
  tokens.push(String(lease.token));
  const count = Number(await readFile(counter, 'utf8'));
  await writeFile(counter, String(count + 1));
}

async function work() {
  while (!existsSync(stop)) await locks.using('counter', increment);
}

try {
  await Promise.all([work(), work()]);
} finally {
  await locks.close();
}
process.stdout.write(JSON.stringify(tokens));
