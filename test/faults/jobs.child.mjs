// Child process of jobs.spec.ts: a service instance with a scheduled job and a skewed clock. Each run writes its tick
// to the database.
// Usage: node jobs.child.mjs <backend URL> <database URL> <period ms> <lease ms> <clock offset ms>
import { setTimeout as pause } from 'node:timers/promises';
import pg from 'pg';
import { currentTick, every, lockChannels, Locker, systemClock } from 'nestjs-locked/core';
import { guard } from 'nestjs-locked/fencing';
import { random } from '../support/processes/child-random.mjs';
import { openBackend } from '../support/processes/open-backend.mjs';

const [url, databaseUrl, ...numbers] = process.argv.slice(2);
const [period, lease, clockOffsetMs] = numbers.map(Number);
const clock = { ...systemClock, wall: () => systemClock.wall() + clockOffsetMs };
const locks = new Locker(await openBackend(url), { clock, lease });
const job = locks.job('job', every(period), { lease });
const pool = new pg.Pool({ connectionString: databaseUrl, max: 2 });
pool.on('error', () => undefined);

/** Monotonic time in ms, comparable between the processes of this machine. */
const now = () => Number(process.hrtime.bigint()) / 1e6;

/** Sends an event to the spec, which keeps a history of each tick. */
function report(tick, event) {
  if (process.connected) process.send({ tick: Number(tick), event, at: now() });
}

async function transaction(work) {
  const client = await pool.connect();
  client.on('error', () => undefined);
  let error;
  try {
    await client.query('BEGIN');
    await work((sql, params) => client.query(sql, params).then(({ rowCount }) => rowCount));
    await client.query('COMMIT');
  } catch (cause) {
    error = cause;
    throw cause;
  } finally {
    client.release(error);
  }
}

/** The job. Its write must appear exactly once per tick. */
async function work(held) {
  const tick = currentTick();
  report(tick, 'started');
  await pause(10 + 20 * random());
  try {
    await transaction(async (execute) => {
      await guard(held, execute, { engine: 'postgres', tick });
      await execute(`INSERT INTO writes VALUES ('once', $1)`, [tick.getTime()]);
    });
  } catch (error) {
    // A stale token is not a failure. Either another process committed this tick and died before it recorded that, or
    // this lease is lost and the next holder runs the tick.
    report(tick, String(error));
    if (error.code !== 'LOCK_STALE_TOKEN') throw error;
  }
  report(tick, 'finished');
}

/** For comparison: the same job under the common "lock, run, delete" pattern, without a job record or fencing. */
async function plainWork(tick) {
  await pause(10 + 20 * random());
  await pool.query(`INSERT INTO writes VALUES ('plain', $1)`, [tick]);
}

const ignore = () => undefined;
lockChannels.tick.subscribe(({ tick, what, count, error }) => report(tick, `${what} ${count} ${error ?? ''}`));
let isClosing = false;
process.on('message', async () => {
  isClosing = true;
  await locks.close();
  await pool.end();
  process.disconnect();
});
// Not awaited: when an application starts, its timers also run during the catch-up.
job.catchUp(60_000, work).catch(ignore);
await locks.ping().catch(ignore);
if (process.connected) process.send('ready');
for (let tick = Math.ceil(clock.wall() / period) * period; !isClosing; tick += period) {
  await pause(Math.max(0, tick - clock.wall()));
  if (isClosing) break;
  // Skip the ticks that passed while the process was stopped.
  if (clock.wall() - tick > period) continue;
  job.ring(work).catch(ignore);
  locks.using('plain', { wait: 0, onBusy: 'skip' }, () => plainWork(tick)).catch(ignore);
}
