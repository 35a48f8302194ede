// Prints whether the package's async hook is enabled after each step. The timer fires long after the end of the lease length.
import asyncHooks from 'node:async_hooks';
import { syncBuiltinESMExports } from 'node:module';
import { setImmediate } from 'node:timers/promises';

const enabled = new Set();
const { createHook } = asyncHooks;
asyncHooks.createHook = (callbacks) => {
  const hook = createHook(callbacks);
  return {
    enable: () => enabled.add(hook.enable()),
    disable: () => enabled.delete(hook.disable()),
  };
};
syncBuiltinESMExports();

const { Locker } = await import('nestjs-locked/core');
const { fencedTransaction } = await import('nestjs-locked/fencing');
const { memory } = await import('nestjs-locked/memory');
const { openClient } = await import('../../../support/fencing/open-client.mjs');

const [name, url] = process.argv.slice(2);
const client = await openClient(name, url, 1);
const locker = new Locker(memory());
const run = (work) => locker.using('key', (lease) => fencedTransaction(client.transactions, lease, work));

async function isEnabledAfterCollection() {
  // A finalizer runs in a later turn of the event loop.
  for (let i = 0; i < 10 && enabled.size > 0; i++) {
    await setImmediate();
    globalThis.gc();
  }
  return enabled.size > 0;
}

const flush = { isDue: false };
const flushed = new Promise((resolve) => (flush.resolve = resolve));

function startTimer() {
  const timer = setInterval(() => {
    if (!flush.isDue) return;
    clearInterval(timer);
    (client.txHost ? client.write : client.writeInjected)(2, 0).then(
      () => flush.resolve('stored'),
      (error) => flush.resolve(error.message),
    );
  }, 1);
}

await run(() => client.write(1, 0));
const afterCommit = enabled.size > 0;

// The method returns, and a deferred constraint fails its COMMIT.
const failure = await run(async (tx) => {
  await client.transactions.query(tx, 'INSERT INTO deferred_codes VALUES (1), (1)');
  startTimer();
}).catch((error) => (error.cause ?? error).code);
const withPendingTimer = await isEnabledAfterCollection();

const now = performance.now.bind(performance);
performance.now = () => now() + 24 * 60 * 60 * 1_000;
flush.isDue = true;
const write = await flushed;
// The pool's connection has a timer, which belongs to its last user.
await run(() => client.write(1, 0));
const afterTimer = await isEnabledAfterCollection();

console.log(JSON.stringify({ afterCommit, failure, withPendingTimer, write, afterTimer }));
await client.close();
