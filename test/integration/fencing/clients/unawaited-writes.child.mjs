// Fails calls that have left a write on the injected client running, in a process without a listener for unhandled
// rejections, unlike that of Jest. Prints the outcome and the warnings of each task.
import { setImmediate } from 'node:timers/promises';
import { Locker, memory } from 'nestjs-locked';
import * as fencing from 'nestjs-locked/fencing';
import * as typeorm from 'nestjs-locked/typeorm';
import { importTool } from '../../../support/fencing/open-client.mjs';

const [name, url] = process.argv.slice(2);
const SQL = 'UPDATE accounts SET balance = 0 WHERE id = 1';

async function openTypeOrm() {
  const { DataSource, EntitySchema } = await import('typeorm');
  const columns = { id: { type: 'int', primary: true }, balance: { type: 'int' } };
  const Account = new EntitySchema({ name: 'accounts', columns });
  const source = await new DataSource({ type: 'postgres', url, entities: [Account] }).initialize();
  const accounts = source.getRepository(Account);
  return {
    transact: (lease, work) => typeorm.fencedTransaction(source, lease, work),
    query: (sql) => source.query(sql),
    insert: () => accounts.insert({ id: 4, balance: 0 }),
    update: () => accounts.update(1, { balance: 0 }),
    nest: () => source.transaction((manager) => manager.query(SQL)),
    close: () => source.destroy(),
  };
}

async function openPrisma(folder) {
  const prisma = await (await importTool(`${folder}/open-prisma.mjs`)).openPrisma(url, 3);
  return {
    transact: (lease, work) => fencing.fencedTransaction(fencing.prismaTransactions(prisma), lease, work),
    query: (sql) => prisma.$executeRawUnsafe(sql),
    insert: () => prisma.account.create({ data: { id: 4, balance: 0 } }),
    update: () => prisma.account.update({ where: { id: 1 }, data: { balance: 0 } }),
    nest: () => prisma.$transaction((tx) => tx.$executeRawUnsafe(SQL)),
    close: () => prisma.$disconnect(),
  };
}

const client = name === 'typeorm' ? await openTypeOrm() : await openPrisma(name);
const locker = new Locker(memory({ singleProcess: true }));
const warnings = [];
process.on('warning', ({ id }) => warnings.push(id));

async function failBeside(method, task, prepare) {
  let onEnd;
  const ended = new Promise((resolve) => (onEnd = resolve));
  const log = async () => {
    try {
      await task(call.catch(String));
      onEnd('resolved');
    } catch (error) {
      onEnd('rejected');
      throw error;
    }
  };

  const call = locker.using('a', { method }, (lease) =>
    client.transact(lease, async () => {
      await prepare?.();
      void log();
      throw new Error('unauthorized');
    }),
  );

  const outcomes = [await call.catch(({ message }) => message), await ended];
  await setImmediate();
  console.log(`${method}: ${[...outcomes, ...warnings.splice(0)].join(', ')}`);
}

await failBeside('raw SQL', () => client.query(SQL));
await failBeside('an insert', client.insert);
await failBeside('an update', client.update);
await failBeside('a later write', (ended) => ended.then(client.update));
await failBeside('a nested transaction', client.nest);
await failBeside('a write after an aborting error', client.insert, () => client.query('SELECT 1 / 0').catch(String));

if (name !== 'typeorm') {
  await failBeside('a query that starts later', (ended) => {
    const query = client.update();
    return ended.then(() => query);
  });
}

await client.close();
