// Child process of fenced-register.spec.ts. It increments two registers in a database: one protected only by the lock,
// and one also protected by the fencing check. It pauses between the read and the write, so that the spec can stop it
// there.
import { once } from 'node:events';
import { setTimeout as pause } from 'node:timers/promises';
import { isLockError, Locker } from 'nestjs-locked/core';
import { guard } from 'nestjs-locked/fencing';
import { fencedTransaction, typeorm } from 'nestjs-locked/typeorm';
import { DataSource } from 'typeorm';

const [type, lockUrl, url] = process.argv.slice(2);
const backend = typeorm({ dataSource: new DataSource({ type, url: lockUrl }) });
const locks = new Locker(backend, { lease: 150, wait: '60s', handOver: false });
const dataSource = await new DataSource({ type, url }).initialize();
const outcome = { grants: 0, unfenced: 0, fenced: 0, rejected: 0, lost: 0, unknown: 0 };

const read = async (manager, table) => Number((await manager.query(`SELECT n FROM ${table}`))[0].n);
const write = (manager, table, n) => manager.query(`UPDATE ${table} SET n = ${n}`);

async function affectedRows(manager, sql, params) {
  const result = await manager.query(sql, params);
  return type === 'postgres' ? (result[1] ?? 0) : result.affectedRows;
}

async function incrementRegisters(lease) {
  outcome.grants++;
  const unfenced = await read(dataSource, 'plain_register');
  const fenced = await fencedTransaction(dataSource, lease, (manager) => read(manager, 'fenced_register'));
  process.send('read');
  await pause(60);
  await write(dataSource, 'plain_register', unfenced + 1);
  outcome.unfenced++;
  // Acts like a downstream service that receives only the token and cannot check the lease. Only the fencing check can
  // reject this write.
  const { storeKey, token, backend } = lease;
  await dataSource.transaction(async (manager) => {
    await guard({ storeKey, token, backend }, (sql, params) => affectedRows(manager, sql, params), { engine: type });
    await write(manager, 'fenced_register', fenced + 1);
  });
  outcome.fenced++;
  process.send('written');
}

// All processes start together. A SIGSTOP before this point would not hit a lock holder.
await locks.ping().catch(() => undefined);
process.send('ready');
await once(process, 'message');
const shutdown = new AbortController();
process.once('message', () => shutdown.abort());
while (process.connected && !shutdown.signal.aborted) {
  try {
    await locks.using('register', { onLost: 'return' }, incrementRegisters);
  } catch (error) {
    if (error.code === 'LOCK_STALE_TOKEN') outcome.rejected++;
    else if (error.code === 'LOCK_LOST') outcome.lost++;
    // The server closed the connection while this process was stopped, so the transaction may or may not have
    // committed.
    else if (!isLockError(error) || error.code === 'LOCK_BACKEND') outcome.unknown++;
    else throw error;
  }
}
await locks.close();
await dataSource.destroy();
process.disconnect();
process.stdout.write(JSON.stringify(outcome));
