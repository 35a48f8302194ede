// Settings that show a missing or unexpected environment variable.

import { Locker, memory } from 'nestjs-locked';
import { captureWarnings } from '../../support/capture-warnings.js';

const warnings = captureWarnings();

describe('a namespace', () => {
  async function lockIn(namespace: string): Promise<string> {
    const locker = new Locker(memory(), { namespace, strict: true });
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

  it.each(['shop-production', 'nullable', 'annull', 'nan', 'x7NaNQ2'])('%s causes no warning', async (namespace) => {
    await lockIn(namespace);
    expect(warnings).toEqual([]);
  });
});

describe('the memory backend', () => {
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
  ])('warns once if NODE_ENV is %j, unless `singleProcess` is set', (value) => {
    process.env['NODE_ENV'] = value;
    memory({ singleProcess: true });
    expect(warnings).toEqual([]);

    memory();
    memory();
    expect(warnings).toEqual([expect.stringMatching(/^NESTJS_LOCKED_MEMORY NODE_ENV is .*singleProcess.*$/)]);
  });

  it.each(['development', 'test', 'local', 'e2e', 'product-tests', ''])('is quiet if NODE_ENV is %j', (value) => {
    process.env['NODE_ENV'] = value;
    memory();
    expect(warnings).toEqual([]);
  });
});
