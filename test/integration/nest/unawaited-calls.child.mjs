// Makes a nested call that cannot join its holder's lease, and whose wait ends first.
import { once } from 'node:events';
import { setImmediate, setTimeout as delay } from 'node:timers/promises';
import { from, lastValueFrom } from 'rxjs';

const [scenario] = process.argv.slice(2);
if (scenario === 'bun') Object.defineProperty(process.versions, 'bun', { value: '1.5.0' });
const { Locker } = await import('nestjs-locked/core');
const { memory } = await import('nestjs-locked/memory');
const locker = new Locker(memory());

let hasEnded = false;
const call = () => locker.using('k', { wait: 0 }, () => 'ran').finally(() => (hasEnded = true));

if (scenario === 'failed script') {
  // A script that calls `main()` without a `catch()`. lastValueFrom() hides its await.
  const main = () => locker.once('k', () => lastValueFrom(from(call())));
  const warned = once(process, 'warning');
  void main();
  await warned;
  hasEnded = false;
}

if (scenario === 'failed holder') {
  const holder = locker.using('k', async () => {
    void locker.using('k', () => console.log('The call has run.'));
    await delay(800);
    throw new Error('failed');
  });
  await holder.catch(() => undefined);
  await once(process, 'warning');
  console.log('The process lives.');
  await locker.close();
  process.exit();
}

if (scenario === 'shutdown and a list of keys') {
  const other = new Locker(memory());
  let closing;
  await other.using('k', async () => {
    void other.using(['k', 'other'], () => 'ran');
    await setImmediate();
    closing = other.close();
  });
  await closing;
}

if (scenario === 'shutdown' || scenario === 'loss') {
  const other = new Locker(memory());
  const warned = once(process, 'warning');
  const holder = other.using('k', { maxHold: scenario === 'loss' ? 200 : '1m' }, async () => {
    void other.using('k', () => 'ran');
    await warned;
  });
  holder.catch(() => undefined);
  await setImmediate();
  if (scenario === 'shutdown') void other.close({ drain: 20 });
  await warned;
}

await locker.using('k', async () => {
  if (scenario === 'bun') await call();
  else if (scenario === 'timer') setTimeout(async () => await call());
  else void call();

  while (!hasEnded) await setImmediate();
});
await setImmediate();

if (scenario === 'other error') void Promise.reject(new Error('another failure'));
await setImmediate();
console.log('The process lives.');
await locker.close();
