// Runs the calls of one seed in a NestJS application, and sends the broken rules to its parent. Uses the built package.
import { setTimeout as sleep } from 'node:timers/promises';
import { NestFactory } from '@nestjs/core';
import { EventEmitter2, EventEmitterModule } from '@nestjs/event-emitter';
import * as fc from 'fast-check';
import { Locked, LockModule, memory } from 'nestjs-locked';
import pMap from 'p-map';
import { Call } from './call.mjs';
import { listMistakes, SHORT_LEASE_MS } from './mistakes.mjs';
import { openMongodb } from './mongodb.database.mjs';
import { openSql } from './sql.database.mjs';

const POOL_SIZE = 4;
const CONCURRENCY = 12;
/** Far longer than any call waits. */
const HANG_MS = 40_000;

// Knex, Sequelize and Postgres.js print a message when they lose a connection.
console.log = console.warn = () => undefined;

const { client, url, adminUrl, seed, count } = JSON.parse(process.argv[2]);
const db = await (url.startsWith('mongodb') ? openMongodb : openSql)({ client, url, adminUrl, poolSize: POOL_SIZE });
const { runMethod = (work) => work(), runListener = (listener) => listener() } = db;

const METHODS = {
  fenced: { transaction: true },
  shortLease: { transaction: true, lease: SHORT_LEASE_MS },
  shortHold: { transaction: true, maxHold: 300 },
  lockOnly: {},
};

class Service {}
for (const [name, options] of Object.entries(METHODS)) {
  const method = { value: async (_keys, work) => await runMethod(work), configurable: true, writable: true };
  const decorated = Reflect.decorate([Locked((keys) => keys, options)], Service.prototype, name, method);
  Object.defineProperty(Service.prototype, name, decorated);
}

const imports = [
  EventEmitterModule.forRoot(),
  LockModule.forRoot({ backend: memory(), transactions: db.transactions, joinRepositories: db.joinRepositories }),
];
const root = { module: class App {}, imports, providers: [Service, ...(db.providers ?? [])] };
const app = await NestFactory.createApplicationContext(root, { logger: false });
const events = app.get(EventEmitter2).on('event', runListener);
const ledger = { db, service: app.get(Service), events, calls: [], tasks: [] };

/** A third of the calls make a mistake, and the others have none. Each call also gets numbers for its own choices. */
async function generatePlans() {
  const mistakes = listMistakes(db);
  const weighted = mistakes.map((mistake) => ({ weight: mistake.weight, arbitrary: fc.constant(mistake) }));
  const plan = fc.record({
    mistake: fc.oneof(
      { weight: 2, arbitrary: fc.constant(undefined) },
      { weight: 1, arbitrary: fc.oneof(...weighted) },
    ),
    choices: fc.array(fc.nat(), { minLength: 12, maxLength: 12 }),
  });
  const plans = await fc.sample(plan, { seed, numRuns: count, plugins: [fc.unbiased()] });
  // Every run has every kind of mistake.
  return plans.map((each, i) => (i % 10 === 0 && mistakes[i / 10] ? { ...each, mistake: mistakes[i / 10] } : each));
}

async function runPlan({ mistake, choices }) {
  watchdog.refresh();
  const call = new Call(ledger, mistake?.name, choices);
  await call.run(mistake?.method, mistake && (() => mistake.make(call)));
}

async function findBrokenRules() {
  const initialPool = await db.describePool();
  await pMap(await generatePlans(), runPlan, { concurrency: CONCURRENCY });
  while (ledger.tasks.length > 0) await ledger.tasks.pop();
  const stored = new Set(await db.listEntries());
  const problems = ledger.calls.flatMap((call) => call.audit(stored));
  // A client may still be sending the ROLLBACK of a call that has already failed.
  while (await db.hasOpenTransaction()) await sleep(50);
  const pool = await db.describePool();
  return pool === initialPool ? problems : [...problems, `Rule 4: the pool was ${initialPool}, and is ${pool}.`];
}

function report(problems) {
  const succeeded = ledger.calls.filter(({ outcome }) => outcome === 'succeeded').length;
  process.send({ problems, succeeded, failed: ledger.calls.length - succeeded }, () => process.exit());
}

const watchdog = setTimeout(() => {
  const running = ledger.calls.filter(({ outcome }) => outcome === 'running').map(String);
  report([running.length > 0 ? `Rule 3: ${running.join(', ')} hang.` : 'Rule 3 or 4: a query or the pool hangs.']);
}, HANG_MS);
report(await findBrokenRules());
