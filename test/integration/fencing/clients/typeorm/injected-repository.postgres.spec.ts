import { Injectable } from '@nestjs/common';
import { EventEmitter2, EventEmitterModule } from '@nestjs/event-emitter';
import { InjectRepository, TypeOrmModule } from '@nestjs/typeorm';
import type { DataSource, Repository } from 'typeorm';
import { Locked, memory } from 'nestjs-locked';
import { bindLocks } from 'nestjs-locked/testing';
import { allowWarnings } from '../../../../support/allow-warnings.js';
import { captureWarnings } from '../../../../support/capture-warnings.js';
import { createStock, FencingFixture, readSold, Stock } from '../../../../support/fencing/fencing.fixture.js';
import { boot } from '../../../../support/nest/application.js';
import { refusalOf } from '../../../../support/refusal-of.js';

@Injectable()
class Shop {
  constructor(@InjectRepository(Stock) readonly stocks: Repository<Stock>) {}

  @Locked('stock:<id>', { transaction: true })
  async sell(id: number, finish?: () => Promise<unknown>): Promise<void> {
    await this.stocks.increment({ id }, 'sold', 1);
    await finish?.();
  }
}

allowWarnings(/Option `joinRepositories` must be/);

const warnings = captureWarnings();
const decline = () => Promise.reject(new Error('declined'));

describe('a locked method that writes through an injected repository', () => {
  let fixture: FencingFixture;
  let observer: DataSource;
  let app: Awaited<ReturnType<typeof boot>> | undefined;
  let id: number;

  async function start(joinRepositories?: boolean, strict?: boolean): Promise<Shop> {
    const imports = [
      TypeOrmModule.forRoot(fixture.options()),
      TypeOrmModule.forFeature([Stock]),
      EventEmitterModule.forRoot(),
    ];
    app = await boot({ imports, providers: [Shop] }, { backend: memory(), joinRepositories, strict });
    return app.get(Shop);
  }

  beforeAll(async () => {
    fixture = await FencingFixture.start('postgres');
    observer = await fixture.open();
  }, 120_000);
  beforeEach(async () => {
    app = undefined;
    ({ id } = await createStock(observer));
  });
  afterEach(() => app?.close());
  afterAll(() => fixture.stop());

  it('rolls back by default', async () => {
    const shop = await start();
    await shop.sell(id);
    await expect(shop.sell(id, decline)).rejects.toThrow('declined');
    expect([await readSold(observer, id), warnings]).toEqual([1, []]);
  });

  it('is refused with `joinRepositories: false`', async () => {
    await expect((await start(false)).sell(id)).rejects.toMatchObject(refusalOf('fencing-outside-write'));
    expect(await readSold(observer, id)).toBe(0);
  });

  it('is named in a warning on its first call with `joinRepositories: false` and without `strict`', async () => {
    await (await start(false, false)).sell(id);
    expect(warnings).toEqual([expect.stringMatching(/^NESTJS_LOCKED_FENCING Shop\.sell wrote/)]);
  });

  it.each([
    ['emit', 1],
    ['emitAsync', 0],
  ] as const)('is rolled back, and a handler of %s() stores %i writes', async (emit, count) => {
    const [shop, other] = [await start(), await createStock(observer)];
    const events = app!.get(EventEmitter2);
    const handled = new Promise((resolve) => {
      events.on('sold', () => resolve(shop.stocks.increment({ id: other.id }, 'sold', 1)));
    });
    await expect(shop.sell(id, () => Promise.all([events[emit]('sold'), handled]).then(decline))).rejects.toThrow(
      'declined',
    );
    expect([await readSold(observer, other.id), warnings]).toEqual([count, []]);
  });

  it('runs under fake locks without a warning', async () => {
    await bindLocks(new Shop(observer.getRepository(Stock))).sell(id);
    expect([await readSold(observer, id), warnings]).toEqual([1, []]);
  });

  it('does not start if the option is not a boolean', async () => {
    await expect(boot({}, { backend: memory(), joinRepositories: 'yes' as never })).rejects.toThrow(
      /joinRepositories.*true/,
    );
  });
});
