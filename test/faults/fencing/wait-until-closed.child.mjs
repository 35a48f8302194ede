// Exits once PostgreSQL has no idle transaction. A spec runs it synchronously to pause its own process until then.
import { setTimeout as sleep } from 'node:timers/promises';
import { Client } from 'pg';

const admin = new Client(process.argv[2]);
await admin.connect();
const FIND_IDLE = `SELECT FROM pg_stat_activity WHERE state LIKE 'idle in transaction%' AND datname = current_database()`;
while ((await admin.query(FIND_IDLE)).rowCount > 0) await sleep(20);
await admin.end();
