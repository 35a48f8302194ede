// Increments counters in files that only the locks protect, and ignores the loss of a lease, as careless code would. Started by
// redis-restart-chaos.spec.ts, with the present package or the last release.
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Locker } from 'nestjs-locked/core';
import { redis, redisQuorum } from 'nestjs-locked/redis';

const { urls, folder, plans } = JSON.parse(process.argv[2]);
const onWarning = () => undefined;
const targets = urls.map((url) => ({ url }));
const locks = new Locker(urls.length > 1 ? redisQuorum(targets, { onWarning }) : redis({ ...targets[0], onWarning }));
const stopping = new AbortController();
// This clock is the same in all processes.
const now = () => Number(process.hrtime.bigint()) / 1e6;

async function runSection(key, permits, workMs, token) {
  const counter = join(folder, key);
  const start = now();
  process.send({ key, start });
  const count = permits ? 0 : Number(readFileSync(counter, 'utf8'));
  await sleep(workMs);
  // A fixed width needs no truncation, so a reader never finds an empty file.
  if (!permits) writeFileSync(counter, String(count + 1).padStart(10), { flag: 'r+' });
  process.send({ key, start, end: now(), token: String(token) });
}

async function work({ key, permits, workTimes }) {
  const { signal } = stopping;

  for (let turn = 0; !signal.aborted; turn++) {
    const workMs = workTimes[turn % workTimes.length];

    try {
      await locks.using(key, { permits, signal }, ({ token }) => runSection(key, permits, workMs, token));
    } catch (error) {
      if (!['LOCK_BACKEND', 'LOCK_LOST', 'LOCK_TIMEOUT', 'LOCK_ABORTED'].includes(error.code)) throw error;
    }

    await sleep(workMs / 10);
  }
}

process.once('message', () => stopping.abort());
await Promise.all(plans.map(work));
await locks.close();
process.disconnect();
