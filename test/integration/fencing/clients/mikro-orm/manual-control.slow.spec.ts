import type { EntityManager } from '@mikro-orm/core';
import { detached } from '../../../../../lib/core/index.js';
import { fencedTransaction } from '../../../../../lib/fencing/index.js';
import { ENGINES, useBank } from '../../../../support/fencing/bank.fixture.js';
import { createLocker } from '../../../../support/fencing/leases.fixture.js';
import { getClientName, MAJOR_VERSIONS } from '../../../../support/fencing/mikro-orm/versions.fixture.js';
import { type OpenClient, openClient } from '../../../../support/fencing/open-client.mjs';

const CANNOT_COMMIT = { code: 'LOCK_USAGE', message: expect.stringContaining('cannot commit') };
const EMPTY = 'UPDATE accounts SET balance = 0';
const MANAGERS = MAJOR_VERSIONS.map(getClientName).flatMap((name) =>
  ['injected', 'current'].map((kind) => [kind, name] as const),
);

describe.each(ENGINES)('a callback that ends its fenced transaction on %s', (engine) => {
  const bank = useBank(engine);
  let client: OpenClient;
  const query = async (tx: object, sql: string): Promise<unknown> => await client.transactions.query(tx, sql);

  /** The call must fail and store nothing, and must leave the only connection of the pool usable. */
  async function expectRefusal(work: (tx: object) => Promise<unknown>): Promise<void> {
    const lease = await createLocker().acquire('account:1');
    await expect(fencedTransaction(client.transactions, lease, work)).rejects.toMatchObject(CANNOT_COMMIT);
    expect(await bank.balances()).toEqual([100, 100, 100]);
    await client.transactions.transaction((tx) => query(tx, 'UPDATE accounts SET balance = 1 WHERE id = 3'));
    expect(await bank.balances()).toEqual([100, 100, 1]);
  }

  afterEach(() => client.close());

  describe.each(MANAGERS)('with the %s EntityManager of %s', (kind, name) => {
    const getManager = (tx: object) => (kind === 'injected' ? client.transactions.client : tx) as EntityManager;

    beforeEach(async () => {
      client = await openClient(name, bank.url, 2);
    });

    it('is refused if it calls begin() and commit()', () =>
      expectRefusal(async (tx) => {
        await getManager(tx).begin();
        await client.write(1, 0);
        await getManager(tx).commit();
      }));

    it.each(['begin', 'commit', 'rollback'] as const)('is refused if it calls %s() in a savepoint', (method) =>
      expectRefusal((tx) =>
        getManager(tx).transactional(async (inner) => {
          await Promise.allSettled([getManager(inner)[method]()]);
          await query(inner, EMPTY);
        }),
      ),
    );

    it('is refused if it calls rollback()', () => expectRefusal((tx) => getManager(tx).rollback()));

    it.each(['an independent transaction', 'a savepoint'])('may begin and commit %s on a fork', async (what) => {
      await fencedTransaction(client.transactions, await createLocker().acquire('account:1'), async (tx) => {
        const fork = getManager(tx).fork();
        const write = async (options: { ctx?: object } = {}) => {
          await fork.begin(options);
          await query(fork, EMPTY);
          await fork.commit();
        };
        await (what === 'a savepoint'
          ? write({ ctx: getManager(tx).getTransactionContext<object>()! })
          : detached(write));
      });
      expect(await bank.balances()).toEqual([0, 0, 0]);
    });
  });
});
