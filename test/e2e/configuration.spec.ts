import { jest } from '@jest/globals';
import { loadConfiguration } from '../../sample-app/src/configuration.js';

function load(env: NodeJS.ProcessEnv) {
  const replaced = jest.replaceProperty(process, 'env', env);
  try {
    return loadConfiguration();
  } finally {
    replaced.restore();
  }
}

describe("the sample's configuration", () => {
  it('is one local process with a payment of 300 ms by default', () => {
    expect(load({})).toMatchObject({ ROLE: 'all', HOST: '127.0.0.1', PORT: 3000, WORKERS: [], PAYMENT_MS: 300 });
  });

  it.each([
    [{}, 'shop'],
    [{ LOCK_NAMESPACE: 'shop-staging' }, 'shop-staging'],
  ])('with %j has the namespace %s', (env, namespace) => {
    expect(load(env).LOCK_NAMESPACE).toBe(namespace);
  });

  it('gives a gateway its workers, and no database', () => {
    const WORKERS = 'worker-1.shop:4000, 127.0.0.1:4001,[::1]:4002';

    expect(load({ NODE_ENV: 'production', ROLE: 'gateway', HOST: '::', PAYMENT_MS: '0', WORKERS })).toEqual({
      ROLE: 'gateway',
      HOST: '::',
      PORT: 3000,
      PAYMENT_MS: 0,
      WORKERS: [
        { host: 'worker-1.shop', port: 4000 },
        { host: '127.0.0.1', port: 4001 },
        { host: '::1', port: 4002 },
      ],
    });
  });

  it.each([
    [{ ROLE: 'Worker' }, 'ROLE must be'],
    [{ HOST: '' }, 'HOST must be'],
    [{ PAYMENT_MS: '1s' }, 'PAYMENT_MS must be'],
    [{ WORKERS: 'worker:4000' }, 'WORKERS needs ROLE=gateway'],
    [{ ROLE: 'gateway' }, 'WORKERS must list'],
    [{ ROLE: 'gateway', WORKERS: '4' }, 'WORKERS must list'],
    [{ ROLE: 'gateway', WORKERS: 'worker:4000,' }, 'WORKERS must list'],
    [{ ROLE: 'gateway', WORKERS: 'worker:65536' }, 'A port in WORKERS must be'],
    [{ ROLE: 'worker', PORT: '0' }, 'PORT must be an integer from 1'],
    [{ ROLE: 'worker', NODE_ENV: 'production' }, 'DATABASE_URL must be set'],
  ])('rejects %j', (env, message) => {
    expect(() => load(env)).toThrow(message);
  });
});
