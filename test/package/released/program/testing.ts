// The fake locks for unit tests.
import { deepEqual, equal, rejects } from 'node:assert/strict';
import { Injectable } from '@nestjs/common';
import { Cron } from '@nestjs/schedule';
import { Test } from '@nestjs/testing';
import { Locked } from 'nestjs-locked';
import { currentTransaction, insideTransaction } from 'nestjs-locked/fencing';
import { bindLocks, type FakeLocks, provideFakeLocks } from 'nestjs-locked/testing';
import { Pool } from 'pg';

@Injectable()
class Shop {
  readonly shipped: number[] = [];
  settlements = 0;

  @Locked('order:<id>')
  async ship(id: number): Promise<void> {
    this.shipped.push(id);
  }

  @Cron('0 3 * * *', { timeZone: 'Europe/Berlin' })
  @Locked('settle', { once: 'tick' })
  async settle(): Promise<void> {
    this.settlements++;
  }
}

export async function useTesting(): Promise<void> {
  await useTestingModule();
  await useBoundInstance();

  // The pool never connects.
  const [pool, mock] = [new Pool(), {}];
  equal(await insideTransaction(pool, mock, async () => currentTransaction(pool)), mock);
  await pool.end();
}

async function useTestingModule(): Promise<void> {
  const fake: FakeLocks = provideFakeLocks();
  const module = await Test.createTestingModule({ providers: [Shop, ...fake.providers] }).compile();
  const shop = module.get(Shop);

  fake.timeout('order:7');
  await rejects(shop.ship(7), { code: 'LOCK_TIMEOUT' });
  fake.free('order:7');
  await shop.ship(7);
  deepEqual(shop.shipped, [7]);
  await module.close();
}

async function useBoundInstance(): Promise<void> {
  const fake = provideFakeLocks('shared');
  const shop = bindLocks(new Shop(), fake);

  fake.loseDuring('order:7');
  await rejects(shop.ship(7), { code: 'LOCK_LOST' });

  await fake.locks.runJob('settle');
  await fake.locks.runJob('settle');
  equal(shop.settlements, 2);
}
