// An instance of a service with a scheduled job, on a clock of its own: node jobs.child.mjs <lock store> <database> <period>
// <lease> <how far its clock is ahead>, in ms. Each run writes its tick into the database. Started by jobs.spec.ts.
import { setTimeout as pause } from 'node:timers/promises';
import pg from 'pg';
import { currentTick, every, lockChannels, Locker, systemClock } from 'nestjs-locked/core';
import { guard } from 'nestjs-locked/fencing';
import { openStore } from '../support/processes/open-store.mjs';

const [url, database, ...numbers] = process.argv.slice(2);
const [period, lease, ahead] = numbers.map(Number);
const clock = { ...systemClock, wall: () => systemClock.wall() + ahead };
const locks = new Locker(await openStore(url), { clock, lease });
const job = locks.job('job', every(period), { lease });
const pool = new pg.Pool({ connectionString: database, max: 2 });
pool.on('error', () => undefined);

/** One clock for all processes of this machine, in ms. */
const now = () => Number(process.hrtime.bigint()) / 1e6;

/** For who wants to know what became of a tick. */
function tell(tick, what) {
  if (process.connected) process.send({ tick: Number(tick), what, at: now() });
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

/** The run that is to be seen once for each tick. */
async function work(held) {
  const tick = currentTick();
  tell(tick, 'begins');
  await pause(10 + 20 * Math.random());
  try {
    await transaction(async (execute) => {
      await guard(held, execute, { engine: 'postgres', tick });
      await execute(`INSERT INTO writes VALUES ('once', $1)`, [tick.getTime()]);
    });
  } catch (error) {
    // Committed by a process that died before it could say so; or the lease is lost, and the next one does it.
    tell(tick, String(error));
    if (error.code !== 'LOCK_STALE_TOKEN') throw error;
  }
  tell(tick, 'ends');
}

/** What people copy: lock, run, delete. */
async function plainWork(tick) {
  await pause(10 + 20 * Math.random());
  await pool.query(`INSERT INTO writes VALUES ('plain', $1)`, [tick]);
}

const ignore = () => undefined;
lockChannels.tick.subscribe(({ tick, what, count, error }) => tell(tick, `${what} ${count} ${error ?? ''}`));
let isOver = false;
process.on('message', async () => {
  isOver = true;
  await locks.close();
  await pool.end();
  process.disconnect();
});
// As at the start of an application: its timers run by then.
job.catchUp(60_000, work).catch(ignore);
await locks.ping().catch(ignore);
process.send('ready');
for (let tick = Math.ceil(clock.wall() / period) * period; !isOver; tick += period) {
  await pause(Math.max(0, tick - clock.wall()));
  if (isOver) break;
  // The process stood still: these timers have rung for nothing.
  if (clock.wall() - tick > period) continue;
  job.ring(work).catch(ignore);
  locks.using('plain', { wait: 0, onBusy: 'skip' }, () => plainWork(tick)).catch(ignore);
}
