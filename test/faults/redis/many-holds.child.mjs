// Holds many keys through a restart, and reports its leases and its longest stall whenever the spec asks.
import { Locker } from 'nestjs-locked/core';
import { redis } from 'nestjs-locked/redis';

const CHECK_INTERVAL_MS = 20;
const { url, count, options } = JSON.parse(process.argv[2]);

const locker = new Locker(redis({ url }));
await locker.ping();

const leases = [];

while (leases.length < count) {
  const keys = Array.from({ length: 500 }, (_, index) => `key:${leases.length + index}`);
  leases.push(...(await Promise.all(keys.map((key) => locker.acquire(key, options)))));
}

// A stall is measured in CPU time, which other specs on the same machine do not add to.
const readCpuMs = () => (process.cpuUsage().user + process.cpuUsage().system) / 1000;
let last = { cpuMs: readCpuMs(), at: performance.now() };
let longestStallMs = 0;

setInterval(() => {
  const now = { cpuMs: readCpuMs(), at: performance.now() };
  longestStallMs = Math.max(longestStallMs, Math.min(now.cpuMs - last.cpuMs, now.at - last.at));
  last = now;
}, CHECK_INTERVAL_MS);

function report() {
  const countIn = (state) => leases.filter((lease) => lease.state === state).length;
  process.send({ held: countIn('held'), lost: countIn('lost'), longestStallMs });
}

process.on('message', report);
report();
