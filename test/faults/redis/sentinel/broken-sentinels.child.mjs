// Child process of broken-sentinels.timing.spec.ts. It locks until the backend has warned, closes, and prints a report.
// Usage: node broken-sentinels.child.mjs <driver package> <ioredis options as JSON>
import { setTimeout as pause } from 'node:timers/promises';
import { openRedis } from '../../../../dist/compiled/backends/redis/redis.options.js';
import { Locker } from '../../../../dist/compiled/core/index.js';

const [driverName, connection] = process.argv.slice(2);
const warnings = [];
const options = { connection: JSON.parse(connection), onWarning: (warning) => warnings.push(warning) };
const locker = new Locker(openRedis(options, await import(driverName)));

await locker.ping();
while (warnings.length === 0) {
  await locker.using(driverName, { wait: 0 }, () => undefined);
  await pause(50);
}

const now = () => Number(process.hrtime.bigint()) / 1e6;
const closingAt = now();
await locker.close();
process.once('exit', () => console.log(JSON.stringify({ warnings, exit: { from: closingAt, until: now() } })));
