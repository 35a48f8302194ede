// Starts a fenced transaction and keeps it open until its parent sends a message. Forked by stopped-process.spec.ts, and uses the built package.
import { once } from 'node:events';
import { DataSource } from 'typeorm';
import { Locker } from 'nestjs-locked/core';
import { memory } from 'nestjs-locked/memory';
import { fencedTransaction } from 'nestjs-locked/typeorm';

const IDLE_TIMEOUT_QUERIES = {
  postgres: "SELECT setting AS ms FROM pg_settings WHERE name = 'idle_in_transaction_session_timeout'",
  mariadb: 'SELECT 1000 * @@idle_write_transaction_timeout AS ms',
};

const [type, url, key, lease, nextStep] = process.argv.slice(2);
const dataSource = await new DataSource({ type, url }).initialize();
const locker = new Locker(memory({ singleProcess: true }));
const held = await locker.acquire(key, { lease });
await fencedTransaction(dataSource, held, async (manager) => {
  const [{ ms }] = await manager.query(IDLE_TIMEOUT_QUERIES[type]);
  const lastQueryAt = Date.now();
  await manager.query('UPDATE stock SET sold = sold + 100');
  process.send({ idleTimeoutMs: Number(ms), lastQueryAt });
  await once(process, 'message');
  if (nextStep === 'a query') await manager.query('SELECT 1');
}).catch(({ code, completed, cause }) => process.send({ code, completed, hasCause: cause !== undefined }));
