// Prints the work per call of `leads()` in a process that leads 30 keys, and in one that leads 300.
import { once } from 'node:events';
import { Locker, memory } from 'nestjs-locked';
import { countOperations } from './meter.mjs';

const results = {};

for (const size of [30, 300]) {
  const locker = new Locker(memory(), { lease: '1h', heartbeat: false });
  const keys = Array.from({ length: size }, (_, id) => `feed:${String(id)}`);
  const becomeLeader = (key) =>
    new Promise((resolve, reject) => {
      locker.lead(key, ({ signal }) => Promise.all([once(signal, 'abort'), resolve()])).catch(reject);
    });
  await Promise.all(keys.map(becomeLeader));

  for (const [name, suffix] of [
    ['leads', ''],
    ['does not lead', ':other'],
  ]) {
    countOperations();
    const ledKeys = keys.filter((key) => locker.leads(key + suffix)).length;
    (results[name] ??= []).push({ operations: countOperations() / size, ledKeys });
  }

  await locker.close();
}
console.log(JSON.stringify(results));
