// Settings that show a missing or unexpected environment variable.

import { Locker, memory } from 'nestjs-locked';
import { provideFakeLocks } from 'nestjs-locked/testing';
import { captureWarnings } from '../../support/capture-warnings.js';

const warnings = captureWarnings();

describe('a namespace', () => {
  async function lockIn(namespace: string): Promise<string> {
    const locker = new Locker(memory(), { namespace, strict: { allow: ['key-namespace-missing-value'] } });
    const storeKey = await locker.using('order', { namespace }, (lease) => lease.storeKey);
    await locker.close();
    return storeKey;
  }

  it.each(['shop-undefined', 'undefined', 'undefined_shop', 'shop.null', 'shop-NaN-eu'])(
    '%s causes one warning, and is used as it is',
    async (namespace) => {
      expect(await lockIn(namespace)).toBe(`${namespace}:order`);
      expect(warnings).toEqual([expect.stringContaining(`NESTJS_LOCKED_KEY The namespace '${namespace}' contains`)]);
    },
  );

  it('is refused if it contains `undefined`, but not with another missing value', () => {
    expect(() => new Locker(memory(), { namespace: 'eu-undefined' })).toThrow("'key-namespace-missing-value'");
    expect(() => new Locker(memory(), { namespace: 'dev-null' })).not.toThrow();
  });

  it.each([' shop', 'shop\n', '\tshop\r\n'])('%j means the trimmed namespace', async (namespace) => {
    expect(await lockIn(namespace)).toBe('shop:order');
  });

  it.each([' \n', 'my shop', 'shop\n-eu'])('%j is invalid', async (namespace) => {
    await expect(lockIn(namespace)).rejects.toThrow('must have 1 to 64 characters');
  });

  it.each(['shop-production', 'nullable', 'annull', 'nan', 'x7NaNQ2'])('%s causes no warning', async (namespace) => {
    await lockIn(namespace);
    expect(warnings).toEqual([]);
  });
});

describe('the memory backend', () => {
  async function lock(locker: Locker): Promise<string> {
    try {
      return await locker.using('order', () => 'ran');
    } finally {
      await locker.close();
    }
  }

  const environment = process.env['NODE_ENV'];
  afterEach(() => {
    process.env['NODE_ENV'] = environment;
  });

  it.each([
    'prod',
    'staging',
    'production\r',
    'production ',
    '"production"',
    'PRODUCTION',
    'prod_eu',
    'preprod',
    'uat',
  ])('is refused if NODE_ENV is %j, unless `singleProcess` is set or its ID is allowed', async (value) => {
    process.env['NODE_ENV'] = value;
    expect(await lock(new Locker(memory({ singleProcess: true })))).toBe('ran');
    expect(warnings).toEqual([]);

    await expect(new Locker(memory()).ping()).rejects.toThrow("'memory-deployed'");
    await expect(lock(new Locker(memory()))).rejects.toThrow("'memory-deployed'");
    expect(await lock(new Locker(memory(), { strict: { allow: ['memory-deployed'] } }))).toBe('ran');
    expect(warnings).toEqual([expect.stringMatching(/^NESTJS_LOCKED_MEMORY NODE_ENV is .*singleProcess.*$/)]);
  });

  it('is not refused in the fake locks', async () => {
    process.env['NODE_ENV'] = 'staging';
    expect(await provideFakeLocks().locks.using('order', () => 'ran')).toBe('ran');
  });

  it.each(['development', 'test', 'local', 'e2e', 'product-tests', ''])('is quiet if NODE_ENV is %j', (value) => {
    process.env['NODE_ENV'] = value;
    memory();
    expect(warnings).toEqual([]);
  });
});
