// A script whose only call waits for a second connection of Prisma. Nothing else keeps the process alive.
import { detached, Locker } from 'nestjs-locked/core';
import { fencedTransaction } from 'nestjs-locked/fencing';
import { memory } from 'nestjs-locked/memory';
import { openClient } from '../../../../support/fencing/open-client.mjs';

const { transactions, close } = await openClient('Prisma', process.argv[2], 1);
const lease = await new Locker(memory({ singleProcess: true })).acquire('key');
// Shortens the server's timeouts, without the risk of losing the lease on a busy machine.
Object.defineProperty(lease, 'lengthMs', { value: 2_500 });
const readOutside = () => detached(async () => await transactions.client.account.findMany());
await fencedTransaction(transactions, lease, readOutside).catch(({ code }) => console.log(code));
await lease.release();
await close();
