// Sells the last ticket of a show whose ID has a colon, through the key functions that the manual shows.
import { compileFunction } from 'node:vm';
import { jest } from '@jest/globals';
import { Controller, type ExecutionContext, type INestApplicationContext, Injectable, Post } from '@nestjs/common';
import { TypeOrmModule } from '@nestjs/typeorm';
import { formatKey, Locked, Locker, LockService, memory, UseLock } from 'nestjs-locked';
import { fenceTableDdl } from 'nestjs-locked/fencing';
import { postgres } from 'nestjs-locked/postgres';
import { currentTransaction } from 'nestjs-locked/typeorm';
import request from 'supertest';
import ts from 'typescript';
import { DataSource } from 'typeorm';
import { captureWarnings } from '../../support/capture-warnings.js';
import { Gate } from '../../support/gate.js';
import { readCodeBlocks } from '../../support/manual.js';
import { boot, serve, until } from '../../support/nest/application.js';
import { type SqlServer, startPostgres } from '../../support/servers/sql-server.js';

const SHOW = 'show-19:30';
const WARNING: unknown = expect.stringContaining('NESTJS_LOCKED_KEY This process has locked both');

/** Evaluates the first argument of `@Locked` in the first example of a section. */
async function readKeyFunction<T>(page: string, heading: string): Promise<(argument: T) => string[]> {
  const [code = ''] = await readCodeBlocks(page, heading);
  const source = /@Locked\((.*)(?:, \{|\))$/m.exec(code)?.[1] ?? '';
  const script = ts.transpile(`const key = ${source};`, { target: ts.ScriptTarget.ES2022 });
  return Reflect.apply(compileFunction(`${script} return key;`, ['formatKey']), undefined, [formatKey]) as never;
}

const cartKeys = await readKeyFunction<string[]>('docs/reference/joined-methods.md', 'Services that call each other');
const bothSpellings = await readKeyFunction<string>('docs/reference/keys.md', 'Switch to formatKey');

let firstSale: Gate;
let reads: number;

async function takeTicket(id: string): Promise<boolean> {
  const transaction = currentTransaction();
  const [{ stock }] = await transaction.query<[{ stock: number }]>('SELECT stock FROM shows WHERE id = $1', [id]);
  if (++reads === 1) await firstSale.pass();
  if (stock < 1) return false;
  await transaction.query('UPDATE shows SET stock = $2 WHERE id = $1', [id, stock - 1]);
  return true;
}

@Injectable()
class Shop {
  @Locked('item:<id>', { transaction: true })
  single(id: string): Promise<boolean> {
    return takeTicket(id);
  }

  @Locked(cartKeys, { transaction: true })
  cart(ids: string[]): Promise<boolean> {
    return takeTicket(ids[0]!);
  }

  @Locked(cartKeys, { transaction: true })
  cartOfSingles(ids: string[]): Promise<boolean> {
    return this.single(ids[0]!);
  }

  @Locked('order:<id>', { transaction: true })
  template(id: string): Promise<boolean> {
    return takeTicket(id);
  }

  @Locked((id: string) => `order:${id}`, { transaction: true })
  beforeSwitch(id: string): Promise<boolean> {
    return takeTicket(id);
  }

  @Locked(bothSpellings, { transaction: true })
  firstStep(id: string): Promise<boolean> {
    return this.template(id);
  }

  @Locked((id: string) => formatKey`order:${id}`, { transaction: true })
  secondStep(id: string): Promise<boolean> {
    return takeTicket(id);
  }
}

describe('an ID with a colon', () => {
  const warnings = captureWarnings();

  describe('in strict applications on PostgreSQL', () => {
    type Sale = (shop: Shop) => Promise<boolean>;
    let server: SqlServer;
    let apps: [INestApplicationContext, INestApplicationContext];

    /** The first buyer pauses after reading the stock, until the second has read it too or waits for the lock. */
    async function countTicketsSold(first: Sale, second: Sale, secondApp = apps[1]): Promise<number> {
      const sales = [first(apps[0].get(Shop))];
      await Promise.race([firstSale.entered, ...sales]);
      sales.push(second(secondApp.get(Shop)));
      const locks = secondApp.get(LockService);
      try {
        await until(async () => reads === 2 || (await locks.list()).locks.some(({ waiters }) => waiters.length > 0));
      } finally {
        firstSale.open();
      }
      return (await Promise.all(sales)).filter(Boolean).length;
    }

    beforeAll(async () => {
      server = await startPostgres();
    }, 120_000);
    afterAll(() => server.stop());

    beforeEach(async () => {
      [firstSale, reads] = [new Gate(), 0];
      const start = (): Promise<INestApplicationContext> =>
        boot(
          { imports: [TypeOrmModule.forRoot({ type: 'postgres', url: server.adminUrl })], providers: [Shop] },
          { backend: postgres({ url: server.adminUrl, createTable: true }), strict: true, wait: '30s' },
        );
      apps = [await start(), await start()];
      const database = apps[0].get(DataSource);
      await database.query(fenceTableDdl('postgres'));
      await database.query('DROP TABLE IF EXISTS shows');
      await database.query(`CREATE TABLE shows AS SELECT '${SHOW}' AS id, 1 AS stock`);
    });
    afterEach(() => Promise.all(apps.map((app) => app.close())));

    it('sells the last ticket once to a single sale and a cart', async () => {
      const sold = await countTicketsSold(
        (shop) => shop.single(SHOW),
        (shop) => shop.cart([SHOW]),
        apps[0],
      );
      expect({ sold, warnings }).toEqual({ sold: 1, warnings: [] });
    });

    it('lets a single sale join the transaction of a cart', async () => {
      firstSale.open();
      expect(await apps[0].get(Shop).cartOfSingles([SHOW])).toBe(true);
    });

    it.each([
      ['beforeSwitch', 'firstStep', 1],
      ['firstStep', 'beforeSwitch', 1],
      ['template', 'firstStep', 1],
      ['firstStep', 'secondStep', 1],
      ['secondStep', 'template', 1],
      // This is why the switch takes two deployments.
      ['beforeSwitch', 'secondStep', 2],
    ] as const)('during the switch to formatKey, %s and %s sell %i', async (first, second, expected) => {
      const sold = await countTicketsSold(
        (shop) => shop[first](SHOW),
        (shop) => shop[second](SHOW),
      );
      expect({ sold, warnings }).toEqual({ sold: expected, warnings: [] });
    });

    it('does not warn about the first step of the switch, beside a template in the same application', async () => {
      firstSale.open();
      const shop = apps[0].get(Shop);
      for (const id of [SHOW, SHOW]) await Promise.all([shop.firstStep(id), shop.template(id)]);
      expect(warnings).toEqual([]);
    });

    // Last, because a template warns only once in a process.
    it('oversells with a plain key function, and warns without failing a call', async () => {
      const sold = await countTicketsSold(
        (shop) => shop.beforeSwitch(SHOW),
        (shop) => shop.template(SHOW),
        apps[0],
      );
      expect({ sold, warnings }).toEqual({ sold: 2, warnings: [WARNING] });
      expect(jest.mocked(process.emitWarning).mock.calls[0]?.[0]).toMatchObject({ unsafe: true });
    });
  });

  it('repeats a task and grants a claim twice, unless their keys keep the old spelling', async () => {
    const backend = memory();
    const lockers = [new Locker(backend), new Locker(backend)] as const;
    const useKey = async (locks: Locker, key: string, owner: string): Promise<boolean[]> => [
      (await locks.once(key, () => true)) ?? false,
      (await locks.claim(key, { owner, ttl: '1m' })).claimed,
    ];
    expect(await useKey(lockers[0], `seat:${SHOW}`, 'old')).toEqual([true, true]);
    expect(await useKey(lockers[1], `seat:${SHOW}`, 'new')).toEqual([false, false]);
    expect(warnings).toEqual([]);
    expect(await useKey(lockers[1], formatKey`seat:${SHOW}`, 'new')).toEqual([true, true]);
    expect(warnings).toEqual([WARNING]);
    await Promise.all(lockers.map((locker) => locker.close()));
  });

  it('warns about a plain key of @UseLock, and answers an invalid value of formatKey with 400', async () => {
    const getId = (context: ExecutionContext) =>
      context.switchToHttp().getRequest<{ query: { id: string } }>().query.id;
    @Controller()
    class Carts {
      @Post('plain')
      @UseLock((context) => `cart:${getId(context)}`)
      plain(): void {}

      @Post('tagged')
      @UseLock((context) => formatKey`cart:${getId(context)}`)
      tagged(): void {}
    }
    const app = await serve({ controllers: [Carts] });
    const statuses: number[] = [];
    for (const path of [`/plain?id=${SHOW}`, `/tagged?id=${SHOW}`, '/tagged'])
      statuses.push((await request(app.getHttpServer()).post(path)).status);
    await app.close();
    expect({ statuses, warnings }).toEqual({ statuses: [201, 201, 400], warnings: [WARNING] });
  });
});
