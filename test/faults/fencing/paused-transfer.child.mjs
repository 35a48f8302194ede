// A NestJS application that transfers 80 from account 1 to account 2, and pauses at the step that its parent names.
// Forked by paused-transfer.spec.ts, and uses the built package.
import { setTimeout as sleep } from 'node:timers/promises';
import { NestFactory } from '@nestjs/core';
import { Locked, LockModule } from 'nestjs-locked';
import { insideTransaction } from 'nestjs-locked/fencing';
import { openClient } from '../../support/fencing/open-client.mjs';

// Knex and Sequelize print a message when the server ends the connection of the paused transaction.
console.log = console.warn = () => undefined;

const [name, url, backend, lease] = process.argv.slice(2);
const { transactions: client, read, write } = await openClient(name, url, 1);
let pauseAt;

function reach(step) {
  if (step !== pauseAt) return;
  pauseAt = undefined;
  process.send('pausing');
  process.kill(process.pid, 'SIGSTOP');
}

// The last pause comes after all checks of the library: before its own COMMIT on MySQL, and before the client's.
let hasWritten = false;
const transactions = {
  ...client,
  transaction: (work) =>
    client.transaction(async (tx) => {
      hasWritten = false;
      reach('at the start');
      await work(tx);
      if (hasWritten) reach('before COMMIT');
    }),
  query(tx, sql) {
    if (sql === 'COMMIT') reach('before COMMIT');
    return client.query(tx, sql);
  },
};

async function move() {
  const [from, to] = [await read(1), await read(2)];
  reach('after reading');
  if (pauseAt === 'idle') {
    // The process keeps running, so it receives the server's error while no query is pending.
    process.send('pausing');
    await sleep(Number(lease) + 1_500);
  }
  await write(1, from - 80);
  await write(2, to + 80);
  reach('after writing');
  hasWritten = true;
}

class Bank {
  async fenced() {
    await move();
  }

  async unfenced() {
    await this.unlocked();
  }

  async unlocked() {
    await client.transaction((tx) => insideTransaction(client, tx, move));
  }
}

for (const method of ['fenced', 'unfenced']) {
  const decorate = Locked(['account:1', 'account:2'], { lease: Number(lease), transaction: method === 'fenced' });
  const descriptor = Object.getOwnPropertyDescriptor(Bank.prototype, method);
  Object.defineProperty(Bank.prototype, method, Reflect.decorate([decorate], Bank.prototype, method, descriptor));
}

const root = { module: class App {}, imports: [LockModule.forRoot({ backend, transactions })], providers: [Bank] };
const bank = (await NestFactory.createApplicationContext(root, { logger: false })).get(Bank);

process.on('message', async ({ method, step }) => {
  pauseAt = step;
  process.send(
    await bank[method]().then(
      () => 'committed',
      ({ code, completed, cause }) => ({
        failed: { LOCK_LOST: 'lost', LOCK_STALE_TOKEN: 'stale' }[code] ?? 'otherwise',
        completed,
        hasCause: cause !== undefined,
      }),
    ),
  );
});
process.on('disconnect', () => process.exit());
process.send('ready');
