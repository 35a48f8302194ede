// Runs the rounds of one seed in a NestJS application, and sends the broken rules to its parent. Uses the built package.
import { setTimeout as sleep } from 'node:timers/promises';
import { NestFactory } from '@nestjs/core';
import * as fc from 'fast-check';
import { Locked, LockModule, LockService, memory } from 'nestjs-locked';
import pMap from 'p-map';
import { openMongodb } from '../mongodb.database.mjs';
import { openSql } from '../sql.database.mjs';
import { listFaults } from './faults.mjs';
import { BATCH_SIZE, Round } from './round.mjs';

const POOL_SIZE = 4;
/** Far longer than any round takes. */
const HANG_MS = 60_000;

// Knex, Sequelize and Postgres.js print a message when they lose a connection.
console.log = console.warn = () => undefined;

const { client, url, adminUrl, seed, loseMarker } = JSON.parse(process.argv[2]);
const db = await (url.startsWith('mongodb') ? openMongodb : openSql)({ client, url, adminUrl, poolSize: POOL_SIZE });

const sell = (id, tenant, items) => ledger.rounds[id - 1].run(tenant, items);
const METHODS = {
  sell: [sell, { batch: BATCH_SIZE }],
  sellImpatiently: [sell, { batch: BATCH_SIZE, wait: 300 }],
  join: [(_id, work) => work(), {}],
};

class Service {}
for (const [name, [body, options]] of Object.entries(METHODS)) {
  const method = { value: async (...args) => await body(...args), configurable: true, writable: true };
  const locked = Locked('round:<0>', { transaction: true, wait: 2 * HANG_MS, ...options });
  Object.defineProperty(Service.prototype, name, Reflect.decorate([locked], Service.prototype, name, method));
}

const { transactions, joinRepositories, providers = [] } = db;
const imports = [LockModule.forRoot({ backend: memory(), transactions, joinRepositories })];
const root = { module: class App {}, imports, providers: [Service, ...providers] };
const app = await NestFactory.createApplicationContext(root, { logger: false, abortOnError: false });
const ledger = {
  db,
  service: app.get(Service),
  locks: app.get(LockService),
  loseMarker,
  caughtErrorAborts: !url.startsWith('mysql'),
  rounds: [],
  tasks: [],
};

async function generateRounds() {
  const faults = listFaults(ledger);
  const choices = fc.array(fc.nat(), { minLength: 61, maxLength: 61 });
  const samples = await fc.sample(choices, { seed, numRuns: faults.length, plugins: [fc.unbiased()] });
  return faults.map((fault, i) => new Round(ledger, fault, samples[i]));
}

async function findBrokenRules() {
  const initialPool = await db.describePool();
  await pMap(await generateRounds(), (round) => round.play().then(() => watchdog.refresh()), {
    concurrency: POOL_SIZE,
  });
  await Promise.all(ledger.tasks);
  // A client may still be sending the ROLLBACK of a call that has already failed.
  while (await db.hasOpenTransaction()) await sleep(50);
  const stored = new Set(await db.listEntries());
  const problems = ledger.rounds.flatMap((round) => round.audit(stored));
  const pool = await db.describePool();
  return pool === initialPool ? problems : [...problems, `Rule 6: the pool was ${initialPool}, and is ${pool}.`];
}

const report = (problems) => process.send({ problems }, () => process.exit());

const watchdog = setTimeout(() => {
  const running = ledger.rounds.filter(({ calls }) => calls.some(({ outcome }) => outcome === 'running'));
  report([`Rule 6: a query, the pool or a round hangs. Unfinished: ${running.map(({ fault }) => fault.name).join()}.`]);
}, HANG_MS);
report(await findBrokenRules());
