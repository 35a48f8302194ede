/* Names for docs/reference/jobs.md. */
import { every, Locker, LockService, memory } from 'nestjs-locked';

const locker = new Locker(memory());
locker.job('settle', every(60_000));

export const locks = new LockService(new Map([['default', locker]]));
