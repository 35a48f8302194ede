// Runs the examples of "MikroORM" behind a guard that loads the item before the method gets its lock.
import { EntityManager, EntitySchema, MikroORM, RequestContext } from '@mikro-orm/core';
import { PostgreSqlDriver } from '@mikro-orm/postgresql';
import {
  type CanActivate,
  Controller,
  type DynamicModule,
  Global,
  Inject,
  Module,
  Post,
  type Type,
  UseGuards,
} from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { gate } from '../../support/core/fixture.js';
import { useBank } from '../../support/fencing/bank.fixture.js';
import { readCodeBlocks } from '../../support/manual.js';
import { importCode, replacePassage } from './import-example.js';

const PAGE = 'docs/integrations/mikro-orm.md';
const BUYER_COUNT = 5;

/** What the examples use without an import. */
const PRELUDE = `
import { ConflictException, Injectable, NotFoundException } from '@nestjs/common';
import { Locked, LockModule } from 'nestjs-locked';
export class Item {}
`;

interface Example {
  readonly Item: Type<{ id: number; stock: number }>;
  readonly ShopService: Type<{ sell(id: number): Promise<void> }>;
}

const [fencedExample = ''] = await readCodeBlocks(PAGE, 'MikroORM');
const [wrongExample = '', refreshExample = ''] = await readCodeBlocks(PAGE, 'A plain lock and the identity map');

const bank = useBank('postgres', { item: 'CREATE TABLE item (id int PRIMARY KEY, stock int NOT NULL)' });

/** Returns the `LockModule` of the first example, with its locks in memory. */
async function importLockModule(): Promise<DynamicModule> {
  const exporting = replacePassage(fencedExample, 'LockModule.forRootAsync', 'export const lockModule = $&');
  const code = replacePassage(exporting, 'redis://localhost', 'memory:');
  return (await importCode<{ lockModule: DynamicModule }>(PRELUDE + code)).lockModule;
}

/** Returns a controller whose guard lets the buyers pass when each of them has loaded the item. */
function defineController({ Item, ShopService }: Example, em: EntityManager): Type {
  const allLoaded = gate();
  let loadCount = 0;

  const guard: CanActivate = {
    async canActivate() {
      await em.findOneOrFail(Item, 1);
      if (++loadCount === BUYER_COUNT) allLoaded.open();
      await allLoaded.opened;
      return true;
    },
  };

  @Controller()
  class ShopController {
    constructor(@Inject(ShopService) private readonly shop: InstanceType<typeof ShopService>) {}

    @Post()
    @UseGuards(guard)
    sell() {
      return this.shop.sell(1);
    }
  }

  return ShopController;
}

/** Sends the buyers' requests at the same time, and returns their statuses and the remaining stock of 10. */
async function sellConcurrently(code: string) {
  await bank.query('INSERT INTO item VALUES (1, 10)');
  const example = await importCode<Example>(PRELUDE + code);
  const properties = { id: { type: 'integer', primary: true }, stock: { type: 'integer' } };
  const entities = [new EntitySchema({ class: example.Item, properties })];
  const orm = await MikroORM.init({ driver: PostgreSqlDriver, clientUrl: bank.url, entities });

  const providers = [
    { provide: MikroORM, useValue: orm },
    { provide: EntityManager, useValue: orm.em },
  ];

  @Global()
  @Module({ providers, exports: providers })
  class OrmModule {}

  @Module({
    imports: [OrmModule, await importLockModule()],
    controllers: [defineController(example, orm.em)],
    providers: [example.ShopService],
  })
  class AppModule {}

  const app = await NestFactory.create(AppModule, { logger: ['error', 'warn'], abortOnError: false });
  app.use((_request: unknown, _response: unknown, next: () => void) => RequestContext.create(orm.em, next));

  try {
    await app.listen(0, '127.0.0.1');
    const url = await app.getUrl();
    const responses = await Promise.all(Array.from({ length: BUYER_COUNT }, () => fetch(url, { method: 'POST' })));
    const [item] = await bank.query('SELECT stock FROM item');
    return { statuses: responses.map(({ status }) => status), stock: item?.['stock'] };
  } finally {
    await app.close();
    await orm.close();
  }
}

describe('after a guard has loaded the item, five sales', () => {
  const statuses = [201, 201, 201, 201, 201];

  it('lose four updates under a plain lock, without an error or a warning', async () => {
    expect(await sellConcurrently(wrongExample)).toEqual({ statuses, stock: 9 });
  });

  it('are all stored with `transaction: true`', async () => {
    expect(await sellConcurrently(fencedExample)).toEqual({ statuses, stock: 5 });
  });

  it('are all stored under a plain lock with `refresh: true`', async () => {
    expect(await sellConcurrently(refreshExample)).toEqual({ statuses, stock: 5 });
  });
});
