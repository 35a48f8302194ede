// An instance of the application that dashboard-incident.extras.spec.ts watches. It acts on commands from its parent.
import { once } from 'node:events';
import { every, Locker } from 'nestjs-locked/core';
import { openBackend } from '../../../support/processes/open-backend.mjs';

const DAILY = every(86_400_000);

const [url, instance] = process.argv.slice(2);
const locks = new Locker(await openBackend(url), { namespace: 'shop', instance });
/** The promises of the calls that `hang` and `cross` have started, by their first key. They resolve to the outcome. */
const calls = new Map();

/** The number of runs that `ring` has started in this process. */
let runCount = 0;

const untilAborted = ({ signal }) => once(signal, 'abort').then(() => signal.throwIfAborted());
const toOutcome = (call) =>
  call.then(
    () => 'done',
    (error) => error.code,
  );

const WORK = {
  succeed: () => undefined,
  hang: () => new Promise(() => undefined),
  fail: () => Promise.reject(Object.assign(new RangeError('ann@example.com is unknown'), { code: 'E_RECIPIENT' })),
};

const commands = {
  ready: () => locks.ping(),
  async holdMany(prefix, count) {
    for (let index = 0; index < count; index++) await locks.acquire(`${prefix}:${index}`, { label: 'Carts.edit' });
  },
  /** Replies when the key is held. */
  hang: (key) =>
    new Promise((onHeld) => {
      const work = (lease) => {
        onHeld();
        return untilAborted(lease);
      };
      calls.set(key, toOutcome(locks.using(key, { label: 'Orders.ship' }, work)));
    }),
  wait(key) {
    calls.set(key, toOutcome(locks.using(key, { wait: '5m', label: 'Orders.cancel' }, () => undefined)));
  },
  /** Replies when `first` is held. Locks `second` inside it after the message `proceed`. */
  cross: (first, second) =>
    new Promise((onHeld) => {
      const work = async () => {
        await new Promise((proceed) => {
          commands.proceed = proceed;
          onHeld();
        });
        await locks.using(second, { wait: '5m' }, () => undefined);
      };
      calls.set(first, toOutcome(locks.using(first, { label: 'Accounts.transfer' }, work)));
    }),
  outcome: (key) => calls.get(key),
  lead(key) {
    void locks.lead(key, ({ signal }) => once(signal, 'abort'));
  },
  /** Runs a daily job now. Replies when the run has started. */
  runJob: (key, work, options) =>
    new Promise((onStart) => {
      const run = () => {
        onStart();
        return WORK[work]();
      };
      calls.set(key, toOutcome(locks.job(key, DAILY, options).ring(run)));
    }),
  /** Fires the timer of a daily job. Replies at once, because the tick may be paused or run elsewhere. */
  ring(key, work, options) {
    const run = () => {
      runCount++;
      return WORK[work]();
    };
    calls.set(key, toOutcome(locks.job(key, DAILY, options).ring(run)));
  },
  countRuns: () => runCount,
  register: (key) => void locks.job(key, DAILY),
  /** Starts a job as an application does. It has no timer, so it misses the tick of each second. */
  scheduleWithoutTimer: (key) => locks.job(key, every(1_000)).syncSchedule(),
  pause: (key, reason) => locks.pauseJob(key, { reason }),
  resume: (key) => locks.resumeJob(key),
};

process.on('message', async ({ id, command, args }) => {
  try {
    process.send({ id, result: await commands[command](...args) });
  } catch (error) {
    process.send({ id, error: `${error.name}: ${error.message}` });
  }
});
