// One instance of an application with the default options. It reports each call to instance.ts, as a `Call`.
// Usage: node instance.child.mjs <settings as JSON>
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { Locker } from 'nestjs-locked/core';
import { fencedTransaction } from 'nestjs-locked/typeorm';
import { DataSource } from 'typeorm';
import { openBackend } from '../../support/processes/open-backend.mjs';

/** Longer than a third of the default lease, so that each order is renewed once. */
const ORDER_HOLD_MS = 4_000;
/** The instances try each order in turn, this far apart. The later ones must find it busy. */
const ORDER_STAGGER_MS = 300;

const { index, instanceCount, backendUrl, shopUrl, orderIntervalMs } = JSON.parse(process.argv[2]);
const retryMs = 5 * orderIntervalMs;
const taskIntervalMs = 10 * orderIntervalMs;
const locks = new Locker(await openBackend(backendUrl));
const shop = new DataSource({ type: new URL(shopUrl).protocol.slice(0, -1), url: shopUrl });
const stopping = new AbortController();

/** Monotonic time in ms, comparable between the processes of this machine. */
const now = () => Number(process.hrtime.bigint()) / 1e6;

/** Waits until the time has passed, the instance stops, or the lease is lost. */
async function pause(ms, lease) {
  const signal = AbortSignal.any(lease ? [stopping.signal, lease.signal] : [stopping.signal]);
  await sleep(ms, undefined, { signal }).catch((error) => {
    if (!signal.aborted) throw error;
  });
}

/** Makes a call with `lock`, and reports how it went. */
async function record(fields, lock, work) {
  const call = { ...fields, instance: index, calledAt: now() };
  try {
    await lock(async (lease) => {
      const startedAt = now();
      try {
        await work(lease);
      } finally {
        call.hold = { token: String(lease.token), startedAt, endedAt: now() };
      }
    });
  } catch (error) {
    call.error = { code: String(error.code), message: error.message };
  }
  process.send({ ...call, settledAt: now() });
}

function holdIfFree(kind, key, holdMs) {
  const lock = (work) => locks.using(key, { wait: 0, onBusy: 'skip' }, work);
  return record({ kind, key }, lock, (lease) => pause(holdMs, lease));
}

/** Calls `action` at the start of each interval, with a number that is the same in all instances. */
async function everyInterval(intervalMs, action) {
  const actions = [];
  for (let slot = Math.ceil(now() / intervalMs); !stopping.signal.aborted; slot++) {
    await pause(Math.max(0, slot * intervalMs - now()));
    actions.push(action(slot));
  }
  await Promise.all(actions);
}

function placeOrders() {
  return everyInterval(orderIntervalMs, async (slot) => {
    await pause(((slot + index) % instanceCount) * ORDER_STAGGER_MS);
    await holdIfFree('order', `order:${slot}`, ORDER_HOLD_MS);
  });
}

/** The instance that gets the report keeps it until the end. The others keep trying. */
async function holdReport() {
  while (!stopping.signal.aborted) {
    await holdIfFree('report', 'report', 3_600_000);
    await pause(retryMs);
  }
}

/** A sale reads the counter and writes it back, so two concurrent sales lose an update. */
async function sell() {
  while (!stopping.signal.aborted) {
    const saleId = randomUUID();
    const sellOne = async (manager) => {
      const [{ sold }] = await manager.query('SELECT sold FROM item WHERE id = 1');
      await manager.query(`INSERT INTO sale (id) VALUES ('${saleId}')`);
      await manager.query(`UPDATE item SET sold = ${sold + 1} WHERE id = 1`);
    };
    await record(
      { kind: 'sale', key: 'item', saleId },
      (work) => locks.using('item', work),
      (lease) => fencedTransaction(shop, lease, sellOne),
    );
    await pause(orderIntervalMs);
  }
}

/** A query without a lock. It succeeds on a standby too, so the pool keeps its connection to one. */
async function browse() {
  while (!stopping.signal.aborted) {
    await record({ kind: 'query', key: 'sale' }, () => shop.query('SELECT count(*) FROM sale'));
    await pause(retryMs);
  }
}

/** Asks for each task when it is new, and again a few seconds later. The task `seed` is older than any maintenance. */
function runTasks() {
  const runOnce = (key) =>
    record(
      { kind: 'task', key },
      (work) => locks.once(key, work),
      (lease) => pause(50, lease),
    );
  return everyInterval(taskIntervalMs, (slot) =>
    Promise.all([`task:${slot}`, `task:${slot - 5}`, 'seed'].map(runOnce)),
  );
}

process.send('loaded');
await once(process, 'message');
process.once('message', () => stopping.abort());
await shop.initialize();
await Promise.all([placeOrders(), holdReport(), sell(), browse(), runTasks()]);
await locks.close();
await shop.destroy();
process.send('done', () => process.disconnect());
