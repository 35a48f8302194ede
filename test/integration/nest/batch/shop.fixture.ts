import type { INestApplicationContext, ModuleMetadata } from '@nestjs/common';
import { Locked, type LockedOptions, type LockModuleOptions, LockService, memory } from 'nestjs-locked';
import { currentTransaction } from 'nestjs-locked/typeorm';
import { DataSource } from 'typeorm';
import { useBank } from '../../../support/fencing/bank.fixture.js';
import { boot } from '../../../support/nest/application.js';

type Items = readonly string[];
type Options = Pick<LockedOptions, 'wait' | 'maxHold' | 'onLost' | 'awaitRelease'> & {
  readonly batch?: number;
  readonly onBusy?: 'throw' | (() => string[]);
};

export interface Shop {
  /** The items of each run so far, as one string per run. */
  readonly runs: string[];
  /** Runs after the items have been inserted. A result other than `undefined` replaces the method's own. */
  during: (items: Items) => unknown;
  sell(id: unknown, items: Items): Promise<string[]>;
  sellFor(id: number, tenant: unknown, items: Items): Promise<string[]>;
  /** An ordinary transactional method on the same key. */
  record(id: number, item: string): Promise<void>;
}

export const toOutcome = (call: Promise<unknown>): Promise<unknown> =>
  call.catch((error: unknown) => (error as { code?: string }).code ?? String(error));

/** Gives the spec file a PostgreSQL database with the table `sales`, whose constraint is checked at COMMIT. */
export function useShop() {
  let dataSource: DataSource;
  // Registered first, so that it runs before the server stops.
  afterAll(() => dataSource.destroy());
  const bank = useBank('postgres', {
    sales: 'CREATE TABLE sales (item text, code int UNIQUE DEFERRABLE INITIALLY DEFERRED)',
  });
  const apps: INestApplicationContext[] = [];
  const insert = (items: Items, on: Pick<DataSource, 'query'> = dataSource) =>
    on.query('INSERT INTO sales SELECT unnest($1::text[])', [items.map(String)]);

  beforeAll(async () => {
    dataSource = await new DataSource({ type: 'postgres', url: bank.adminUrl }).initialize();
  });
  afterEach(async () => {
    for (const app of apps.splice(0)) await app.close();
  });

  async function start(options: Options = {}, module: LockModuleOptions = {}, imports: ModuleMetadata['imports'] = []) {
    const locked = { transaction: true, batch: 100, wait: '1m', ...options } as const;
    const batched = Locked('item:<0>', locked as LockedOptions) as MethodDecorator;
    class Service implements Shop {
      readonly runs: string[] = [];
      during: Shop['during'] = () => undefined;

      @batched
      sell(_id: unknown, items: Items): Promise<string[]> {
        return this.#run(items);
      }

      @batched
      sellFor(_id: number, _tenant: unknown, items: Items): Promise<string[]> {
        return this.#run(items);
      }

      @Locked('item:<0>', { transaction: true })
      async record(_id: number, item: string): Promise<void> {
        await insert([item], currentTransaction());
      }

      async #run(items: Items): Promise<string[]> {
        this.runs.push(items.join(''));
        await insert(items, currentTransaction());
        return ((await this.during(items)) as string[] | undefined) ?? items.map((item) => item.toUpperCase());
      }
    }
    const providers = [Service, { provide: 'other', useClass: Service }, { provide: DataSource, useValue: dataSource }];
    const backend = memory({ singleProcess: true });
    const app = await boot({ providers, imports }, { backend, strict: true, joinRepositories: true, ...module });
    apps.push(app);
    const shop: Shop = app.get<Shop>(Service);
    /** Makes one call for each word, whose letters are its items. */
    const sellEach = (words: string) =>
      Promise.all(words.split(' ').map((word) => toOutcome(shop.sell(1, word.split('')))));
    return { app, shop, other: app.get<Shop>('other'), locks: app.get(LockService), sellEach };
  }

  return {
    start,
    insert,
    query: (sql: string): Promise<unknown> => dataSource.query(sql),
    getDataSource: () => dataSource,
    /** Returns the stored items in alphabetical order. */
    async stored(): Promise<string> {
      return (await bank.query('SELECT item FROM sales ORDER BY item')).map((row) => row['item']).join('');
    },
  };
}
