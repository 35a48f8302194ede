import { AsyncLocalStorage } from 'node:async_hooks';
import { Locked, memory } from 'nestjs-locked';
import { useBank } from '../../../../support/fencing/bank.fixture.js';
import { openClient } from '../../../../support/fencing/open-client.mjs';
import { boot } from '../../../../support/nest/application.js';

const bank = useBank('postgres');

it('refuses a transaction of the host in a task that a failed run of a batch has left running', async () => {
  const client = await openClient('Drizzle and nestjs-cls', bank.url, 2);
  const host = client.txHost as { withTransaction(work: () => Promise<unknown>): Promise<unknown> };
  let runTask!: ReturnType<typeof AsyncLocalStorage.snapshot>;
  class Teller {
    @Locked('a', { transaction: true, batch: 10 })
    deposit(_amounts: readonly number[]): Promise<number[]> {
      runTask = AsyncLocalStorage.snapshot();
      return Promise.reject(new Error('declined'));
    }
  }
  const options = { backend: memory({ singleProcess: true }), transactions: client.transactions, strict: true };
  const app = await boot({ providers: [Teller] }, options);
  try {
    await expect(app.get(Teller).deposit([1])).rejects.toThrow('declined');
    const writing = runTask(() => host.withTransaction(async () => await client.write(1, 0)));
    await expect(writing).rejects.toThrow('continue after its run has failed');
    expect(await bank.balances()).toEqual([100, 100, 100]);
  } finally {
    await app.close();
    await client.close();
  }
});
