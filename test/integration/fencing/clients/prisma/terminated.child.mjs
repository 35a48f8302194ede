// Prints the error of a holder that has lost its lease, and whose connection the server ends during a model's query.
import { Locker } from 'nestjs-locked/core';
import { fencedTransaction } from 'nestjs-locked/fencing';
import { memory } from 'nestjs-locked/memory';
import { openClient } from '../../../../support/fencing/open-client.mjs';

const { transactions, write, close } = await openClient(process.argv[2], process.argv[3], 1);
const lease = await new Locker(memory({ singleProcess: true })).acquire('key');
await fencedTransaction(transactions, lease, () => {
  lease.loseAndFreeKey('maxHold');
  return write(1, -1);
}).catch((error) => console.log(error.name));
await close();
