import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { jest } from '@jest/globals';
import { Controller, Logger, Post } from '@nestjs/common';
import { TypeOrmModule } from '@nestjs/typeorm';
import request from 'supertest';
import { DataSource } from 'typeorm';
import { currentLease, Locked, LockService } from 'nestjs-locked';
import { fenceTableDdl } from 'nestjs-locked/fencing';
import { currentTransaction } from 'nestjs-locked/typeorm';
import { captureWarnings } from '../../support/capture-warnings.js';
import { sqliteDriver } from '../../support/clients/sqlite-engines.js';
import { serve } from '../../support/nest/application.js';

const lease = '1s';

/** Blocks the process for longer than the lease. */
const stall = (): void => void Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1_100);

async function insertPayment(): Promise<string> {
  await currentTransaction().query('INSERT INTO payments VALUES (1)');
  return 'paid';
}

@Controller()
class Payments {
  constructor(private readonly locks: LockService) {}

  @Post('pay')
  @Locked('payment', { transaction: true, lease })
  pay(): Promise<string> {
    return insertPayment();
  }

  @Post('strict')
  @Locked('payment', { transaction: true, lease, onLost: 'throw' })
  strict(): Promise<string> {
    return insertPayment();
  }

  @Post('enclosing')
  @Locked('payment', { lease })
  enclosing(): Promise<string> {
    return this.pay();
  }

  @Post('delegating')
  @Locked('outer')
  delegating(): Promise<string> {
    return this.strict();
  }

  @Post('stalled')
  @Locked('payment', { transaction: true, lease })
  async stalled(): Promise<void> {
    await insertPayment();
    stall();
  }

  @Post('nested')
  @Locked('payment', { transaction: true, lease })
  async nested(): Promise<void> {
    await insertPayment();
    await this.locks.using('payment', stall);
  }

  @Locked('payment', { transaction: true })
  async awaitNestedCall(): Promise<boolean> {
    const { token } = currentLease();
    return await this.locks.using('payment', async (inner) => await setImmediate(inner.token === token));
  }
}

describe('the result of a method with `transaction` whose lease is lost', () => {
  const warnings = captureWarnings();
  let folder: string;
  let app: Awaited<ReturnType<typeof serve>>;
  let dataSource: DataSource;

  beforeEach(async () => {
    folder = await mkdtemp(join(tmpdir(), 'call-outcome-'));
    const database = join(folder, 'shop.db');
    const imports = [TypeOrmModule.forRoot({ type: 'better-sqlite3', driver: sqliteDriver(), database })];
    app = await serve({ imports, controllers: [Payments] });
    dataSource = app.get(DataSource);
    await dataSource.query('CREATE TABLE payments (id integer)');
    await dataSource.query(fenceTableDdl('sqlite'));
  });

  afterEach(async () => {
    jest.restoreAllMocks();
    await app.close();
    await rm(folder, { recursive: true, force: true });
  });

  const stallAfterCommit = (): void => {
    const prototype = Object.getPrototypeOf(dataSource.createQueryRunner()) as { query(sql: string): Promise<unknown> };
    const { query } = prototype;
    jest.spyOn(prototype, 'query').mockImplementation(async function (this: unknown, ...args) {
      const result = await query.apply(this, args);
      if (args[0] === 'COMMIT') stall();
      return result;
    });
  };
  const post = async (path: string) => {
    const { status, body, text } = await request(app.getHttpServer()).post(path);
    const rows = await dataSource.query<unknown[]>('SELECT * FROM payments');
    return { status, reply: status === 500 ? (body as unknown) : text, written: rows.length };
  };
  const lost = (completed: boolean) => ({
    statusCode: 500,
    code: 'LOCK_LOST',
    message: 'Internal Server Error',
    completed,
  });

  it('is returned if the transaction has committed, and the loss is logged', async () => {
    const log = jest.spyOn(Logger.prototype, 'warn');
    stallAfterCommit();
    expect(await post('/pay')).toEqual({ status: 201, reply: 'paid', written: 1 });
    expect(log).toHaveBeenCalledWith(expect.stringMatching(/"payment" of Payments\.pay .* was lost/));
  });

  it.each(['/strict', '/enclosing', '/delegating'])(
    'is an error with `completed: true` for %s after COMMIT',
    async (path) => {
      stallAfterCommit();
      expect(await post(path)).toEqual({ status: 500, reply: lost(true), written: 1 });
    },
  );

  it.each(['/stalled', '/nested'])('is an error with `completed: false` for %s, which rolls back', async (path) => {
    expect(await post(path)).toEqual({ status: 500, reply: lost(false), written: 0 });
  });

  it('causes no warning for an awaited nested call', async () => {
    expect([await app.get(Payments).awaitNestedCall(), warnings]).toEqual([true, []]);
  });
});
