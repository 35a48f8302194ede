// Acquires, watches and releases locks on one backend, on commands from its parent. Started by contender.ts.
import { setTimeout as pause } from 'node:timers/promises';
import { Locker } from 'nestjs-locked/core';
import { openBackend } from './open-backend.mjs';

const [url] = process.argv.slice(2);
const backend = await openBackend(url);
const locks = new Locker(backend);
let lease;
let watched;

const now = () => process.hrtime.bigint().toString();

const commands = {
  /** The reply tells the parent that the backend is open. */
  ready() {},
  async acquire({ key, options }) {
    lease = await locks.acquire(key, options);
    lease.assertHeld();
    return { token: lease.token.toString(), at: now(), wallMs: Date.now() };
  },
  /** Calls `using()` with a callback that blocks the event loop from its first line, and then yields once. */
  async work({ key, options, blockMs }) {
    const run = {};
    const work = async ({ token, remainingMs }) => {
      Object.assign(run, { token: token.toString(), remainingMs, startedAt: now() });
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, blockMs);
      await pause(20);
      run.endedAt = now();
    };
    const outcome = await locks.using(key, options, work).then(
      () => 'resolved',
      (error) => error.code,
    );
    return { ...run, outcome };
  },
  /** Starts `callers` waiters for each key, each with its own Locker and local queue. Their grants are not reported. */
  async startIndependentWaiters({ keys, callers, options }) {
    for (let i = 0; i < callers; i++) {
      const locker = new Locker(backend);
      for (const key of keys) locker.using(key, options, () => undefined).catch(() => undefined);
    }
  },
  /** Starts `callers` waiters in one local queue. Their grants are not reported. */
  async startLocalWaiters({ key, callers, options }) {
    for (let i = 0; i < callers; i++) locks.using(key, options, () => undefined).catch(() => undefined);
  },
  /** Calls `assertHeld()` in every iteration of the event loop until it throws. */
  async watch() {
    watched = (async () => {
      for (let lastHeld = '0'; ;) {
        const before = now();
        try {
          lease.assertHeld();
        } catch (error) {
          return { lastHeld, threwAt: before, code: error.code };
        }
        lastHeld = before;
        await new Promise((resolve) => setImmediate(resolve));
      }
    })();
  },
  async watched() {
    return await watched;
  },
  async heldUntil() {
    // The clock is read first, so a pause between the two reads makes the result earlier, never later.
    const readAt = process.hrtime.bigint();
    const { remainingMs } = lease;
    return remainingMs > 0 ? (readAt + BigInt(Math.floor(remainingMs * 1e6))).toString() : '0';
  },
  async release() {
    return await lease.release();
  },
};

process.on('message', async ({ id, command, args }) => {
  try {
    const result = await commands[command](...args);
    if (process.connected) process.send({ id, result });
  } catch (error) {
    process.send({ id, error: `${error.name}: ${error.message}` });
  }
});
