// Worker thread or child process of threads.spec.ts. It locks one key repeatedly, and reports its owner IDs and tokens.
import { parentPort, workerData } from 'node:worker_threads';
import { Locker } from 'nestjs-locked/core';
import { openBackend } from '../support/processes/open-backend.mjs';

const TURNS = 20;
const { url } = workerData ?? { url: process.argv[2] };
const backend = await openBackend(url);
const owners = new Set();
const tokens = [];
const recordingBackend = {
  name: backend.name,
  waits: backend.waits,
  maxTurns: backend.maxTurns,
  acquire: (request) => {
    owners.add(request.owner);
    return backend.acquire(request);
  },
  freed: (key, signal) => backend.freed(key, signal),
  abandon: (key, owner) => backend.abandon(key, owner),
  ping: () => backend.ping(),
  close: () => backend.close(),
};
const locks = new Locker(recordingBackend, { handOver: false, wait: '20s' });
for (let turn = 0; turn < TURNS; turn++) await locks.using('key', ({ token }) => tokens.push(token.toString()));
await locks.close();
const report = { owners: [...owners], tokens };
if (parentPort) parentPort.postMessage(report);
else process.send(report);
