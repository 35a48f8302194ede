// Runs every program in the client's own transaction, and then in a method with `transaction: true`. Sends both
// observations of each program to its parent. Uses the built package.
import { writeSync } from 'node:fs';
import { NestFactory } from '@nestjs/core';
import { Locked, LockModule, memory } from 'nestjs-locked';
import { describeError, observe } from './interpreter.mjs';
import { listPrograms } from './programs.mjs';

/** Far longer than any program takes. */
const HANG_MS = 30_000;

const LEASES = {
  // With a shorter lease, the idle timeout would end a transaction that was left open, and so hide it.
  usual: 2 * HANG_MS,
  // A call that has to confirm its commit on a closed client tries that for one lease length.
  closing: 5_000,
};

const { seeds, program: onlyProgram, moduleOptions, usesInjected, ...target } = JSON.parse(process.argv[2]);
const openSteps = target.url.startsWith('mongodb')
  ? (await import('./mongodb.steps.mjs')).openMongodbSteps
  : (await import('./sql.steps.mjs')).openSqlSteps;

async function openDatabase() {
  const steps = await openSteps({ ...target, poolSize: 2 });
  // This opens all connections, so that none is still connecting when a program closes the client.
  const db = { ...steps, initialPool: await steps.describePool() };
  const { host, propagation = target.lacksSavepoints ? 'REQUIRED' : 'NESTED' } = db;
  if (!host) return db;
  return {
    ...db,
    ownTransaction: (work) => host.withTransaction(db.options ?? {}, () => work(host.tx)),
    savepoint: (_, work) => host.withTransaction(propagation, () => work(host.tx)),
  };
}

async function openOwn() {
  const db = await openDatabase();
  return { db, transaction: db.ownTransaction };
}

async function openFenced() {
  const db = await openDatabase();
  const injected = usesInjected ? db.injected : undefined;
  class Service {}
  for (const [name, lease] of Object.entries(LEASES)) {
    const method = { value: async (work) => await work(injected ?? db.current()), configurable: true, writable: true };
    const locked = Locked('account', { transaction: true, lease });
    Object.defineProperty(Service.prototype, name, Reflect.decorate([locked], Service.prototype, name, method));
  }
  // A joined pool refuses a transaction inside another by default, because it looks like one beside it.
  const strict = { allow: target.client === 'Drizzle with joined queries' ? ['fencing-overlapping-parts'] : [] };
  const imports = [LockModule.forRoot({ backend: memory(), transactions: db.transactions, strict, ...moduleOptions })];
  const root = { module: class App {}, imports, providers: [Service, ...(db.providers ?? [])] };
  const app = await NestFactory.createApplicationContext(root, { logger: false, abortOnError: false });
  return {
    db,
    app,
    injected,
    transaction: (work, steps) => app.get(Service)[steps?.includes('close') ? 'closing' : 'usual'](work),
  };
}

let running;
const watchdog = setTimeout(() => {
  throw new Error('A call hangs, a transaction is still open, or the pool has lost a connection.');
}, HANG_MS);
process.on('uncaughtExceptionMonitor', () => writeSync(2, `While running ${running}:\n`));
const unhandled = [];
process.on('unhandledRejection', (error) => unhandled.push(describeError(error)));
// The programs use their transaction correctly. Only a Prisma client that is closed in it cannot restore its session.
process.on('warning', (warning) => {
  const closesPrisma = target.client.includes('Prisma') && running?.includes('"close"');
  if (closesPrisma && warning.id === 'sql-session-not-restored') return;
  // The manual lists this case: a joined pool cannot tell a transaction inside another from one beside it.
  const nestsTwice = target.client === 'Drizzle with joined queries' && /"nest".*"nest"/.test(running);
  if (nestsTwice && warning.id === 'fencing-overlapping-parts') return;
  if (warning.name === 'LockWarning') throw warning;
});

/** The programs share a client until one of them closes it, so each also runs on what the earlier ones have left. */
async function observeAll(comparisons, kind, open) {
  let side;
  for (const comparison of comparisons) {
    running = `${JSON.stringify(comparison.program)} in the ${kind} transaction`;
    watchdog.refresh();
    side ??= await open();
    const observation = await observe(side, comparison.program);
    comparison[kind] = { ...observation, initialPool: side.db.initialPool, unhandled: unhandled.splice(0) };
    if (!observation.closed && comparison !== comparisons.at(-1)) continue;
    await side.app?.close();
    if (!observation.closed || observation.pool === 'open connections') await side.db.close();
    await side.db.closeAdmin();
    side = undefined;
  }
}

const programs = onlyProgram ? [JSON.parse(onlyProgram)] : await listPrograms(seeds, target.client);
const comparisons = programs.map((program) => ({
  program,
}));
await observeAll(comparisons, 'own', openOwn);
await observeAll(comparisons, 'fenced', openFenced);
process.send(comparisons, () => process.exit());
