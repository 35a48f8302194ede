import { Inject, Injectable } from '@nestjs/common';
import { Cron } from '@nestjs/schedule';
import { Test } from '@nestjs/testing';
import { currentLease, detached, InjectLocks, Locked, LockService } from 'nestjs-locked';
import * as fencing from 'nestjs-locked/fencing';
import { currentTransaction, insideTransaction } from 'nestjs-locked/typeorm';
import type { EntityManager } from 'typeorm';
import { bindLocks, FakeLocks, provideFakeLocks } from 'nestjs-locked/testing';

@Injectable()
class Orders {
  constructor(
    @Inject(LockService) readonly locks?: LockService,
    @InjectLocks('ledger') readonly ledger?: LockService,
  ) {}

  @Locked('order:<id>', { namespace: 'shop', wait: '10s' })
  async pay(id: string, whileLocked?: () => unknown): Promise<string> {
    await whileLocked?.();
    return currentLease().state + id;
  }

  @Locked(['a:<id>', 'b:<id>'], { backend: 'ledger', onBusy: 'skip' })
  post(id: string): Promise<string | undefined> {
    return Promise.resolve(id);
  }
}

@Injectable()
class Stock {
  @Locked('sku:<sku>', { transaction: true })
  async sell(sku: string): Promise<unknown> {
    return await currentTransaction().query('UPDATE stock', [sku]);
  }

  @Locked('shelf:<sku>', { transaction: true })
  async move(sku: string): Promise<unknown> {
    return await this.sell(sku);
  }

  @Locked('shelf:<sku>', { transaction: true })
  async inspect(sku: string, work: () => unknown): Promise<unknown> {
    return [sku, await work()];
  }
}

const busyError = { code: 'LOCK_BUSY' };

describe('provideFakeLocks', () => {
  it('replaces LockModule in a testing module', async () => {
    const fake = provideFakeLocks('ledger');
    const app = await Test.createTestingModule({ providers: [Orders, ...fake.providers] }).compile();
    const orders = app.get(Orders);
    expect(await orders.pay('7')).toBe('held7');
    expect(await orders.post('1')).toBe('1');
    expect(await orders.locks?.using('by-hand', () => 1)).toBe(1);
    expect(await orders.ledger?.using('by-hand-too', () => 1)).toBe(1);
    expect(fake.keys).toEqual(['shop:order:7', 'a:1', 'b:1', 'by-hand', 'by-hand-too']);
    await app.close();
  });

  it('runs transactional methods with the manager that the test supplies', async () => {
    const fake = provideFakeLocks();
    const stock = bindLocks(new Stock(), fake);
    const manager = {
      query: (sql: string, params: unknown[]) => Promise.resolve([sql, params]),
    } as unknown as EntityManager;
    expect(await insideTransaction(manager, () => stock.sell('hat'))).toEqual(['UPDATE stock', ['hat']]);
    expect(fake.keys).toEqual(['sku:hat']);
    await expect(stock.sell('hat')).rejects.toMatchObject({ code: 'LOCK_USAGE' });
  });

  it('fails calls on a busy key without waiting', async () => {
    const fake = provideFakeLocks('ledger');
    const orders = bindLocks(new Orders(), fake);
    for (const key of ['shop:order:7', 'b:1', 'by-hand']) fake.busy(key);
    await expect(orders.pay('7')).rejects.toMatchObject(busyError);
    expect(await orders.post('1')).toBeUndefined();
    await expect(fake.locks.acquire('by-hand')).rejects.toMatchObject(busyError);
    expect(await fake.locks.tryAcquire('by-hand')).toBeUndefined();
    expect(await orders.pay('8')).toBe('held8');
    expect(fake.keys).toEqual(['a:1', 'shop:order:8']);

    fake.free('shop:order:7');
    expect(await orders.pay('7')).toBe('held7');
  });

  it('simulates a wait timeout immediately after timeout()', async () => {
    const fake = provideFakeLocks('ledger');
    const orders = bindLocks(new Orders(), fake);
    for (const key of ['shop:order:7', 'b:1', 'by-hand']) fake.timeout(key);
    await expect(orders.pay('7')).rejects.toMatchObject({ code: 'LOCK_TIMEOUT', waitedMs: 10_000 });
    expect(await orders.post('1')).toBeUndefined();
    await expect(fake.locks.acquire('by-hand')).rejects.toMatchObject({ code: 'LOCK_TIMEOUT', waitedMs: 15_000 });
    await expect(fake.locks.using('by-hand', { wait: 0 }, () => 1)).rejects.toMatchObject(busyError);
    const errorCode = fake.locks.using('by-hand', { onBusy: (error) => error.code }, () => 1);
    expect(await errorCode).toBe('LOCK_TIMEOUT');
    fake.busy('shop:order:7');
    await expect(orders.pay('7')).rejects.toMatchObject(busyError);
    fake.free('shop:order:7');
    expect(await orders.pay('7')).toBe('held7');
  });

  it('wakes an existing waiter when free() is called', async () => {
    const fake = new FakeLocks();
    const orders = bindLocks(new Orders(), fake);
    const first = orders.pay('7', () => {
      fake.busy('shop:order:7');
    });
    const second = orders.pay('7');
    expect(await first).toBe('held7');
    setImmediate(() => {
      fake.free('shop:order:7');
    });
    expect(await second).toBe('held7');
  });

  it('rejects a nested transaction, like the real implementation', async () => {
    const stock = bindLocks(new Stock(), provideFakeLocks());
    const manager = { query: () => Promise.resolve('written') } as unknown as EntityManager;
    await expect(insideTransaction(manager, () => stock.move('hat'))).rejects.toMatchObject({ code: 'LOCK_USAGE' });
  });

  it('gives a detached call its own transaction, like the real implementation', async () => {
    const stock = bindLocks(new Stock());
    expect(await stock.inspect('hat', () => detached(() => stock.inspect('cap', () => 1)))).toEqual([
      'hat',
      ['cap', 1],
    ]);
  });

  it('fails a method with a transaction after loseDuring(), as its commit would', async () => {
    const fake = new FakeLocks();
    fake.loseDuring('shelf:hat');
    const inspecting = bindLocks(new Stock(), fake).inspect('hat', () => 1);
    await expect(inspecting).rejects.toMatchObject({ code: 'LOCK_LOST', completed: false });
  });

  it.each([
    ['TypeORM', currentTransaction],
    ['a registered client', () => fencing.currentTransaction({})],
  ])('names insideTransaction() if the test has supplied no transaction for %s', async (_, getTransaction) => {
    await expect(bindLocks(new Stock()).inspect('hat', getTransaction)).rejects.toThrow(/insideTransaction\(\)/);
    expect(getTransaction).toThrow(/Call it from a method/);
  });

  it('loses a lease while its callback runs after loseDuring()', async () => {
    const fake = new FakeLocks();
    const orders = bindLocks(new Orders(), fake);
    fake.loseDuring('shop:order:7');
    fake.loseDuring('by-hand');
    await expect(orders.pay('7')).rejects.toMatchObject({ code: 'LOCK_LOST', completed: true, result: 'lost7' });
    await expect(
      orders.pay('7', () => {
        currentLease().assertHeld();
      }),
    ).rejects.toMatchObject({ code: 'LOCK_LOST', completed: false });
    const lease = await fake.locks.acquire('by-hand');
    expect(lease.signal.aborted).toBe(true);
    await lease.release();
    expect((await fake.locks.tryAcquire('by-hand'))?.signal.aborted).toBe(true);
    expect(await orders.pay('8')).toBe('held8');
  });

  it('runs calls with the same key one at a time', async () => {
    const orders = bindLocks(new Orders());
    let inside = 0;
    const whileLocked = async () => {
      expect(++inside).toBe(1);
      await new Promise(setImmediate);
      inside--;
    };
    await Promise.all([orders.pay('7', whileLocked), orders.pay('7', whileLocked), orders.pay('7', whileLocked)]);
  });
});

describe('shared locks and permits', () => {
  const pause = () => new Promise(setImmediate);

  class Catalog {
    now = 0;
    most = 0;

    @Locked('catalog', { mode: 'shared' })
    async read(): Promise<string> {
      return await this.work();
    }

    @Locked('partner', { permits: 2 })
    async ask(): Promise<string> {
      return await this.work();
    }

    private async work(): Promise<string> {
      this.most = Math.max(this.most, ++this.now);
      await pause();
      await pause();
      this.now--;
      return currentLease().state;
    }
  }

  it('runs readers concurrently, and limits concurrency to the number of permits', async () => {
    const catalog = bindLocks(new Catalog());
    await Promise.all([1, 2, 3].map(() => catalog.read()));
    expect(catalog.most).toBe(3);
    catalog.most = 0;
    await Promise.all([1, 2, 3].map(() => catalog.ask()));
    expect(catalog.most).toBe(2);
  });

  it('admits no new shared holder while the key is busy', async () => {
    const fake = new FakeLocks();
    const catalog = bindLocks(new Catalog(), fake);
    const reading = catalog.read();
    await pause();
    fake.busy('catalog');
    await expect(catalog.read()).rejects.toMatchObject(busyError);
    expect(await reading).toBe('held');
    await expect(catalog.read()).rejects.toMatchObject(busyError);
    fake.free('catalog');
    expect(await catalog.read()).toBe('held');
    fake.timeout('partner');
    await expect(catalog.ask()).rejects.toMatchObject({ code: 'LOCK_TIMEOUT' });
  });

  it('loses the lease of every shared holder', async () => {
    const fake = new FakeLocks();
    const catalog = bindLocks(new Catalog(), fake);
    fake.loseDuring('catalog');
    const reads = await Promise.allSettled([catalog.read(), catalog.read()]);
    const lost = { status: 'rejected', reason: expect.objectContaining({ code: 'LOCK_LOST', result: 'lost' }) };
    expect(reads).toEqual([lost, lost]);
  });
});

describe('bindLocks', () => {
  it('also accepts a LockService', async () => {
    const fake = new FakeLocks();
    expect(await bindLocks(new Orders(), fake.locks).pay('7')).toBe('held7');
    expect(fake.keys).toEqual(['shop:order:7']);
  });
});

describe('runJob() with fake locks', () => {
  @Injectable()
  class Report {
    runs = 0;

    @Cron('0 3 * * *')
    @Locked('report', { once: 'tick', backend: 'ledger', namespace: 'shop' })
    write(): Promise<void> {
      this.runs++;
      return Promise.resolve();
    }
  }

  it('runs a job of the testing module', async () => {
    const fake = provideFakeLocks('ledger');
    const app = await Test.createTestingModule({ providers: [Report, Orders, ...fake.providers] }).compile();
    const ledger = app.get(LockService).on('ledger');
    await ledger.runJob('report', { namespace: 'shop' });
    await ledger.runJob('report', { namespace: 'shop' });
    expect([app.get(Report).runs, fake.keys]).toEqual([2, ['shop:report', 'shop:report']]);
    await expect(ledger.runJob('report')).rejects.toThrow(/no job with the key "report"/);
    await expect(fake.locks.runJob('report', { namespace: 'shop' })).rejects.toThrow(/no job with the key/);
    await app.close();
  });

  it('runs a job of an instance that was passed to bindLocks()', async () => {
    const fake = provideFakeLocks('ledger');
    const report = bindLocks(new Report(), fake.locks);
    await fake.locks.on('ledger').runJob('report', { namespace: 'shop' });
    expect(report.runs).toBe(1);
  });
});
