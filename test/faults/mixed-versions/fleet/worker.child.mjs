// One process of a mixed fleet, controlled over IPC by worker.ts. It uses the version of the package that its
// location resolves.
import { appendFileSync } from 'node:fs';
import { readFile, writeFile } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { currentLease, currentTick, every, Locker } from 'nestjs-locked/core';
import { openBackend } from '../../../support/processes/open-backend.mjs';

const [name, url, tickMs] = process.argv.slice(2);
// No `lease`: the fleet runs with the default, which is long enough for the SQL backends to queue.
const backend = await openBackend(url);
const locks = new Locker(backend, { wait: '60s' });
const exactLocks = new Locker(backend, { wait: '60s', heartbeat: false, strict: { allow: ['key-spelling'] } });
const leases = new Map();

let isContending = false;
let resumeTick;

// The spec decides which tick is due, so that all processes compete for the same tick however slow the machine is.
let dueTick = 0;
const interval = every(Number(tickMs));
const schedule = { ...interval, lastDue: (at) => interval.lastDue(Math.min(at, dueTick)) };

/** Logs entry and exit while holding the lock. Appends are atomic, so the log orders the sections of all processes. */
async function criticalSection({ log, counter }, role) {
  const record = (event) => appendFileSync(log, `${JSON.stringify({ worker: name, role, ...event })}\n`);
  record({ type: 'enter', token: String(currentLease().token) });
  const count = Number(await readFile(counter, 'utf8'));
  await sleep(2);
  if (role === 'writer') await writeFile(counter, String(count + 1));
  record({ type: 'exit' });
}

const commands = {
  async start() {
    await locks.ping();
    return import.meta.resolve('nestjs-locked/core');
  },

  async acquire(key, options) {
    const lease = await locks.acquire(key, options);
    leases.set(key, lease);
    return String(lease.token);
  },

  async release(key) {
    return (await leases.get(key).release()).released;
  },

  async isAvailable(key, options) {
    const lease = await locks.tryAcquire(key, options);
    await lease?.release();
    return lease !== undefined;
  },

  async contend(key, callers, files) {
    isContending = true;
    const loop = async ({ role, options, keys = key, keepsSpelling }) => {
      const locker = keepsSpelling ? exactLocks : locks;
      while (isContending) await locker.using(keys, options, () => criticalSection(files, role));
    };
    await Promise.all(callers.map(loop));
  },

  stopContending() {
    isContending = false;
  },

  async once(key, { fail, keepsSpelling }) {
    const locker = keepsSpelling ? exactLocks : locks;
    const result = await locker.once(key, async () => {
      if (fail) throw new Error('The task failed.');
      await sleep(2);
      return true;
    });
    return result === true;
  },

  async runTick(key, tick, { pause }) {
    dueTick = tick;
    const resumed = pause ? new Promise((resolve) => (resumeTick = resolve)) : undefined;
    const ticks = [];
    await locks.job(key, schedule).ring(async () => {
      ticks.push(currentTick().getTime());
      await (resumed ?? sleep(2));
    });
    return ticks;
  },

  resumeTick: () => resumeTick(),
  jobStatus: (key) => locks.jobStatus(key),

  list: (options) => locks.list(options),
  inspect: (key) => locks.inspect(key),
  revoke: (key, options) => locks.revoke(key, options),
  listJobs: async (prefix) => (await locks.jobs({ prefix })).map(({ key }) => key).sort(),
  forgetJob: (key) => locks.forgetJob(key),

  async writeToMongodb(method, token) {
    const [{ MongoClient }, fencing] = await Promise.all([import('mongodb'), import('nestjs-locked/mongodb')]);
    const client = new MongoClient(url);
    const db = client.db();
    const fence = { ...token, token: BigInt(token.token) };
    const _id = fence.storeKey;
    try {
      if (method === 'guard')
        await client.withSession((session) => session.withTransaction(() => fencing.guard(fence, db, session)));
      else {
        await db.collection('stock').updateOne({ _id }, { $setOnInsert: { writes: 0 } }, { upsert: true });
        await fencing.fencedUpdate(db.collection('stock'), fence, { _id }, { $inc: { writes: 1 } });
      }
    } finally {
      await client.close();
    }
  },

  claim: (key, options) => locks.claim(key, options),
  getClaim: (key) => locks.getClaim(key),
  releaseClaim: (key, owner, options) => locks.releaseClaim(key, owner, options),

  async acquireAll(keys) {
    leases.set(keys[0], await locks.acquire(keys));
  },
};

process.on('message', async ({ id, command, args }) => {
  try {
    process.send({ id, result: await commands[command](...args) });
  } catch (error) {
    process.send({ id, error: error.stack });
  }
});
process.on('disconnect', () => process.exit());
