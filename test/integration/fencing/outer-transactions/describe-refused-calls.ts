import { afterCommit } from 'nestjs-locked';
import { allowWarnings } from '../../../support/allow-warnings.js';
import type { useBank } from '../../../support/fencing/bank.fixture.js';
import { refusalOf } from '../../../support/refusal-of.js';
import { deposit, useApplication } from './application.fixture.js';
import type { Client } from './clients.fixture.js';
import { UNCHANGED } from './describe-outer-transactions.js';

const REFUSED = 'fencing-refused-call';

export function describeRefusedCalls(bank: ReturnType<typeof useBank>, open: () => Promise<Client>): void {
  describe('a call that cannot join a fenced transaction', () => {
    const app = useApplication(open, true);
    const countOrders = async () => (await bank.query('SELECT id FROM orders')).length;
    const audit = () => app.client.pool.append(1);
    const publish = (event: string, work: () => Promise<unknown>) =>
      app.fencedTeller.fenced(() => deposit(app.client.pool).then(() => app.events.emitAsync(event, work)));

    // NestJS logs the error of a listener. The warning appears only once per process.
    allowWarnings(/A transaction is already open/, /made a call that was refused/);

    it.each<[string, string, () => Promise<unknown>]>([
      ['has `transaction: true`', 'audit', audit],
      ['calls fencedTransaction()', 'work', () => app.locks.using('audit', (lease) => app.client.fenced(lease, audit))],
    ])('fails the publisher of emitAsync() if the listener %s', async (_, event, work) => {
      await expect(publish(event, work)).rejects.toMatchObject(refusalOf(REFUSED));
      expect([await bank.balances(), await countOrders()]).toEqual([UNCHANGED, 0]);
    });

    it('lets the publisher commit if its ID is allowed', async () => {
      await app.restart({ strict: { allow: [REFUSED] } });
      await publish('audit', audit);
      expect([await bank.balances(), await countOrders()]).toEqual([[101, 100, 100], 0]);
    });

    it('works in afterCommit()', async () => {
      await app.fencedTeller.fenced(async () => {
        await deposit(app.client.pool);
        afterCommit(() => app.events.emitAsync('audit', audit));
      });
      expect([await bank.balances(), await countOrders()]).toEqual([[101, 100, 100], 1]);
    });
  });
}
