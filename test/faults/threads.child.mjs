// A thread, or a process, that takes turns at a key, and tells in whose name it asked. Started by threads.spec.ts.
import { parentPort, workerData } from 'node:worker_threads';
import { Locker } from 'nestjs-locked/core';
import { openStore } from '../support/processes/open-store.mjs';

const TURNS = 20;
const { url } = workerData ?? { url: process.argv[2] };
const backend = await openStore(url);
const owners = new Set();
const tokens = [];
const listening = {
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
const locks = new Locker(listening, { handOver: false, wait: '20s' });
for (let turn = 0; turn < TURNS; turn++) await locks.using('key', ({ token }) => tokens.push(token.toString()));
await locks.close();
const told = { owners: [...owners], tokens };
if (parentPort) parentPort.postMessage(told);
else process.send(told);
