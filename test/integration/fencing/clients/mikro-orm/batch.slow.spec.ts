// A run with `batch` starts from the registered manager, so it would ignore the tenant of a request's manager.
import type { EntityManager, EntitySchema } from '@mikro-orm/core';
import type { INestApplicationContext } from '@nestjs/common';
import { Locked, memory } from 'nestjs-locked';
import { useBank } from '../../../../support/fencing/bank.fixture.js';
import {
  addFilter,
  getClientName,
  importDriver,
  MAJOR_VERSIONS,
} from '../../../../support/fencing/mikro-orm/versions.fixture.js';
import { type OpenClient, openClient } from '../../../../support/fencing/open-client.mjs';
import { boot, getResultOrCode } from '../../../../support/nest/application.js';

const SECOND_REFUSED = { outcomes: [[1], 'LOCK_USAGE', [3]], runs: [[1, 3]] };

const bank = useBank('postgres');

describe.each(MAJOR_VERSIONS)('a method with `batch` on MikroORM %s', (version) => {
  let client: OpenClient;
  let em: EntityManager;
  let app: INestApplicationContext;
  let teller: Teller;

  class Teller {
    readonly runs: unknown[][] = [];

    @Locked('bank', { transaction: true, batch: 10 })
    async read(ids: unknown[]): Promise<unknown[]> {
      this.runs.push(ids);
      for (const id of ids) await client.read(id as number);
      return ids;
    }
  }

  /** Makes three requests at once, of which the one with the account `changed` first changes its manager. */
  async function request(change: (manager: EntityManager) => unknown, changed = 2) {
    const { RequestContext } = await importDriver(version);
    const call = async (id: number) => {
      if (id === changed) change(RequestContext.getEntityManager()!);
      return await teller.read([id]);
    };
    const outcomes = [1, 2, 3].map((id) => getResultOrCode(() => RequestContext.create(em, () => call(id))));
    return { outcomes: await Promise.all(outcomes), runs: teller.runs.splice(0) };
  }

  const setTenant = (manager: EntityManager) => manager.setFilterParams('from', { id: 2 });

  beforeAll(async () => {
    client = await openClient(getClientName(version), bank.url, 2);
    em = client.transactions.client as EntityManager;
    // This filter belongs to the whole application.
    addFilter(version, em, 'from', { id: { $gte: 1 } });
    app = await boot(
      { providers: [Teller] },
      { backend: memory({ singleProcess: true }), transactions: client.transactions, strict: true },
    );
    teller = app.get(Teller);
  }, 120_000);

  afterAll(async () => {
    await app.close();
    await client.close();
  });

  it("merges requests that have only the application's filters", async () => {
    expect(await request(() => undefined)).toEqual({ outcomes: [[1], [2], [3]], runs: [[1, 2, 3]] });
  });

  it('refuses a request with its own filter', async () => {
    expect(await request((manager) => addFilter(version, manager, 'tenant', { id: 2 }))).toEqual(SECOND_REFUSED);
  });

  it("refuses a request that has replaced one of the application's filters", async () => {
    expect(await request((manager) => addFilter(version, manager, 'from', { id: 2 }))).toEqual(SECOND_REFUSED);
  });

  it('refuses a request with its own filter parameters', async () => {
    expect(await request(setTenant)).toEqual(SECOND_REFUSED);
  });

  it('refuses such a request if it would be granted the lock', async () => {
    expect(await request(setTenant, 1)).toEqual({ outcomes: ['LOCK_USAGE', [2], [3]], runs: [[2, 3]] });
  });

  it('refuses a request with its own schema', async () => {
    expect(await request((manager) => (manager.schema = 'tenant'))).toEqual(SECOND_REFUSED);
  });

  it('refuses an entity anywhere in an item', async () => {
    class Order {
      constructor(readonly account: object) {}
    }
    const Account = em.config.get('entities')[0] as EntitySchema<{ id: number }>;
    const account = await em.fork().findOneOrFail(Account, 1);
    const containers = [
      { account },
      [account],
      new Order(account),
      new Set([account]),
      new Map([[1, account]]),
      new Map([[account, 1]]),
    ];
    const items = [account, ...containers.map((container) => ({ container }))];

    const outcomes = await Promise.all(items.map((item) => getResultOrCode(() => teller.read([item]))));

    expect(outcomes).toEqual(Array(7).fill('LOCK_USAGE'));
  });
});
