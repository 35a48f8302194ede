import { formatKey, Locked, LockKeyError } from 'nestjs-locked';
import { bindLocks, provideFakeLocks } from 'nestjs-locked/testing';
import type { Locker } from '../../../lib/core/index.js';
import { every } from '../../../lib/core/recipes/once/schedule.js';
import { captureWarnings } from '../../support/capture-warnings.js';
import { FakeCache } from '../../support/core/fake-cache.js';
import { failure, Fixture, NO_LEAKS } from '../../support/core/fixture.js';

const UUID = '6f9619ff-8b86-4011-b42d-00c04fc964ff';
const OBJECT_ID = '507f1f77bcf86cd799439011';
const UPPER = UUID.toUpperCase();
const warnings = captureWarnings();
const work = (): string => 'ran';

/** Makes the compiler emit the type of a property, as a decorator of class-validator does. */
const Typed = (): PropertyDecorator => () => undefined;

class Deposit {
  @Typed() id!: number;
}

class Bank {
  @Locked(['account:<from>', 'account:<to>'])
  transfer(from: number, to: number): Promise<unknown> {
    return Promise.resolve([from, to]);
  }

  @Locked('account:<dto.id>')
  deposit(dto: Deposit): Promise<unknown> {
    return Promise.resolve(dto);
  }

  @Locked('account:<id>')
  withdraw(id: number): Promise<unknown> {
    return Promise.resolve(id);
  }

  @Locked('account:<id>')
  audit(id: bigint): Promise<unknown> {
    return Promise.resolve(id);
  }

  @Locked((id: number) => formatKey`account:${id}`)
  freeze(id: number): Promise<unknown> {
    return Promise.resolve(id);
  }

  @Locked((id: unknown) => formatKey`account:${Number(id)}`)
  close(id: number): Promise<unknown> {
    return Promise.resolve(id);
  }

  @Locked('account:<id>:<name>')
  rename(id: number, name: string | number, fee: number): Promise<unknown> {
    return Promise.resolve([id, name, fee]);
  }
}

async function expectRefusal(call: Promise<unknown>, key: string, conversion: string): Promise<void> {
  const error = await failure(call);
  expect(error).toBeInstanceOf(LockKeyError);
  expect(error).toMatchObject({ key, message: expect.not.stringContaining(key) });
  expect(String(error)).toContain(conversion);
  expect(String(error)).toContain("allow: ['key-spelling']");
}

describe('a UUID or an ObjectId with upper-case letters', () => {
  it.each<[string, (locker: Locker, key: string) => Promise<unknown>]>([
    ['using', (locker, key) => locker.using(key, work)],
    ['a call with several keys', (locker, key) => locker.using(['a', key], work)],
    ['a call with onBusy', (locker, key) => locker.using(key, { onBusy: 'skip', onUnavailable: 'skip' }, work)],
    ['acquire', (locker, key) => locker.acquire(key)],
    ['tryAcquire', (locker, key) => locker.tryAcquire(key)],
  ])('is refused by %s, which acquires nothing', async (_, call) => {
    const fixture = new Fixture({ namespace: 'shop' });
    await expectRefusal(call(fixture.locker, `user:${UPPER}`), `shop:user:${UPPER}`, 'id.toLowerCase()');
    expect(await fixture.countLeaks()).toEqual(NO_LEAKS);
  });

  it.each([
    UUID.replace('f', 'F'),
    OBJECT_ID.toUpperCase(),
    `user_${OBJECT_ID.replace('f', 'F')}:items`,
    `user${UPPER}`,
    `user:${UUID}:${UPPER}`,
    formatKey`user:${`{${UPPER}}`}`,
    formatKey`user:${`id:${OBJECT_ID.toUpperCase()}`}`,
  ])('is refused in %s', async (key) => {
    await expect(new Fixture().locker.using(key, work)).rejects.toThrow(LockKeyError);
  });

  it.each([
    `Account:${UUID}`,
    `ACCOUNT:${OBJECT_ID}`,
    'user:01ARZ3NDEKTSV4RRFFQ69G5FAV',
    'file:D41D8CD98F00B204E9800998ECF8427E',
    formatKey`user:${`urn:uuid:${UUID}`}`,
    formatKey`user:${`id:${OBJECT_ID.slice(2)}`}`,
  ])('is not found in %s', async (key) => {
    expect([await new Fixture().locker.using(key, work), warnings]).toEqual(['ran', []]);
  });

  it.each([UUID, OBJECT_ID])('is refused wherever its only upper-case letter is: %s', async (id) => {
    const { locker } = new Fixture();

    for (const { index } of id.matchAll(/[^-]/g)) {
      const key = `${id.slice(0, index)}A${id.slice(index + 1)}`;
      await expect(locker.using(key, work)).rejects.toThrow(LockKeyError);
    }
  });

  it('is refused in a placeholder', async () => {
    await expectRefusal(bindLocks(new Bank()).rename(1, UPPER, 0), `account:1:${UPPER}`, 'id.toLowerCase()');
  });

  it('keeps its case, and causes one warning, if strict allows it', async () => {
    const { locker } = new Fixture({ strict: { allow: ['key-spelling'] } });
    const key = `device:${UPPER}`;
    for (let i = 0; i < 2; i++) expect(await locker.using(key, (lease) => lease.storeKey)).toBe(key);
    expect(warnings).toEqual([expect.stringContaining('toLowerCase()')]);
  });

  it.each<[string, (fixture: Fixture, key: string) => unknown]>([
    ['once', ({ locker }, key) => locker.once(key, work)],
    ['claim', ({ locker }, key) => locker.claim(key, { owner: 'tab 1', ttl: '1m' })],
    ['job', ({ locker }, key) => locker.job(key, every(1_000)).runNow(work)],
    ['lead', ({ locker }, key) => locker.lead(key, { signal: AbortSignal.abort() }, work)],
    ['refresh', ({ locker, clock }, key) => locker.refresh(new FakeCache(clock), key, { fresh: '1s' }, work)],
  ])('causes only a warning in %s', async (name, call) => {
    await call(new Fixture(), `${name}:${UPPER}`);
    expect(warnings).toEqual([expect.stringContaining('must keep its spelling')]);
  });
});

describe('a string in place of a number', () => {
  it.each<[string, (bank: Bank, id: never) => Promise<unknown>]>([
    ['a number parameter', (bank, id) => bank.withdraw(id)],
    ['a bigint parameter', (bank, id) => bank.audit(id)],
    ['the second of two keys', (bank, id) => bank.transfer(2, id)],
    ['a property', (bank, id) => bank.deposit({ id })],
    ['an argument that a key function copies', (bank, id) => bank.freeze(id)],
  ])('is refused in %s, unless it has the usual spelling', async (_, call) => {
    const bank = bindLocks(new Bank());

    for (const id of ['01', '+1', ' 1', '1 ', '1.0', '1e0', '0x1', '1x', '-0']) {
      await expectRefusal(call(bank, id as never), `account:${id}`, 'ParseIntPipe');
    }

    for (const id of [7, '7', '0', '-7', '1.5', '9007199254740993', 'me']) await call(bank, id as never);
    expect(warnings).toEqual([]);
  });

  it('is accepted if the key does not depend on its spelling', async () => {
    const fake = provideFakeLocks();
    await bindLocks(new Bank(), fake).close('01' as never);
    await bindLocks(new Bank(), fake).rename(1, '01', '05' as never);
    expect([fake.keys, warnings]).toEqual([['account:1', 'account:1:01'], []]);
  });

  it('stays unchanged, and causes one warning, if strict allows it', async () => {
    const fake = provideFakeLocks({ strict: { allow: ['key-spelling'] } });
    for (let i = 0; i < 2; i++) await bindLocks(new Bank(), fake).withdraw('01' as never);
    expect([fake.keys[0], warnings]).toEqual(['account:01', [expect.stringContaining('ParseIntPipe')]]);
  });
});
