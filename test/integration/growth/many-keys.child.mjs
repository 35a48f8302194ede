// Prints the work per key of several uses of a call with 300 and with 3,000 keys.
import { currentLease, Locker, memory } from 'nestjs-locked';
import { countOperations } from './meter.mjs';

const backend = memory();
// No renewal falls into a measurement.
const [locks, other] = [new Locker(backend, { lease: '1h', heartbeat: false }), new Locker(backend)];
const results = {};

for (const size of [300, 3_000]) {
  const keys = Array.from({ length: size }, (_, index) => `item:${String(index)}`);
  const record = (name) => (results[name] ??= []).push(Math.round(countOperations() / size));
  countOperations();
  // With `wait: 0`, the keys are acquired one by one.
  await locks.using(keys, { wait: 0 }, async (leases) => {
    record('acquiring the keys one by one');
    await locks.list();
    record('describing them for a heartbeat');
    for (const key of keys) [leases.of(key), currentLease(key)].forEach((lease) => lease.assertHeld());
    record('finding the lease of each key');
    await locks.using(keys, { reentrant: true }, () => undefined);
    record('joining them all');
  });
  record('releasing them');
  const busy = await other.acquire(keys.at(-1));
  const waiting = locks.using(keys, () => undefined);
  await busy.release();
  await waiting;
  record('acquiring them after one was busy');
}
console.log(JSON.stringify(results));
await Promise.all([locks.close(), other.close()]);
