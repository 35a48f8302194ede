// Uses what the manual of the last release shows, and asserts only what it promises. A change that requires editing this
// program breaks users, so it needs an upgrade step in CHANGELOG.md.
import 'reflect-metadata';
import { fenceTableDdl } from 'nestjs-locked/fencing';
import { lockTableDdl, markTableDdl } from 'nestjs-locked/postgres';
import { Pool } from 'pg';
import { useBackends } from './backends.js';
import { useClaims } from './claims.js';
import { useConnections } from './connections.js';
import { useCustomBackends } from './custom-backends.js';
import { useDatabaseClients } from './database-clients.js';
import { useDecorators } from './decorators.js';
import { useErrors } from './errors.js';
import { useEvents } from './events.js';
import { useHttp } from './http.js';
import { useJobs } from './jobs.js';
import { useLocks } from './locks.js';
import { useMonitoring } from './monitoring.js';
import { useLockedStore } from './nestjs-locks.js';
import { useOperations } from './operations.js';
import { useStrict } from './strict.js';
import { POSTGRES_URL } from './support.js';
import { useTesting } from './testing.js';
import { useTransactions } from './transactions.js';
import { useTypeOrm } from './typeorm.js';

// The library's background timers do not keep the process alive.
const keepAlive = setInterval(() => undefined, 1_000);

const pool = new Pool({ connectionString: POSTGRES_URL });
for (const ddl of [lockTableDdl, markTableDdl, fenceTableDdl]) await pool.query(ddl('postgres'));
await pool.end();

await useLocks();
await useDecorators();
await useErrors();
await useEvents();
await useHttp();
await useJobs();
await useClaims();
await useTransactions();
await useDatabaseClients();
await useTypeOrm();
await useStrict();
await useBackends();
await useConnections();
await useCustomBackends();
await useOperations();
await useMonitoring();
await useLockedStore();
await useTesting();

clearInterval(keepAlive);
console.log('All of it works.');
