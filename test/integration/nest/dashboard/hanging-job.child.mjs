// Child process of crashed-jobs.ts: an instance with a daily job that hangs past its `maxHold`.
// Usage: node hanging-job.child.mjs <backend URL> <tick> <ring | catchUp>
import { Locker } from 'nestjs-locked/core';
import { openBackend } from '../../../support/processes/open-backend.mjs';

const DAY_MS = 86_400_000;
const [url, firstTick, trigger] = process.argv.slice(2);
const tick = Number(firstTick);
const lastDue = (at) => tick + Math.floor((at - tick) / DAY_MS) * DAY_MS;

const locker = new Locker(await openBackend(url), { namespace: 'shop' });
const job = locker.job('given-up', { lastDue, nextDue: (after) => lastDue(after) + DAY_MS }, { maxHold: '1s' });
const hang = () => new Promise(() => undefined);

process.on('disconnect', () => process.exit());
await (trigger === 'ring' ? job.ring(hang) : job.catchUp(DAY_MS, hang));
process.send('started');
