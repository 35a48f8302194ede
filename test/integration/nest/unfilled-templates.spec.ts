import { Controller, Get } from '@nestjs/common';
import request from 'supertest';
import { formatKey, Locked, Locker, memory, UseLock } from 'nestjs-locked';
import { captureWarnings } from '../../support/capture-warnings.js';
import { serve } from '../../support/nest/application.js';

const warnings = captureWarnings();
const WARNING = expect.stringMatching(/^NESTJS_LOCKED_KEY .* looks like a template.* Build the key with formatKey/);

describe('a placeholder in a key that is built in code', () => {
  let locker: Locker;
  beforeEach(() => void (locker = new Locker(memory())));
  afterEach(() => locker.close({ drain: 0 }));

  it.each(['order:<id>', 'cart:<dto.cartId>:items', 'seat:<0>', 'quoted:${id}'])(
    'warns once, and locks the literal text: %s',
    async (key) => {
      expect(await locker.using(key, (lease) => lease.key)).toBe(key);
      await locker.using(key, () => undefined);
      expect(warnings).toEqual([WARNING]);
    },
  );

  it.each<[string, (key: string) => Promise<unknown>]>([
    ['list', (key) => locker.using(['plain', key], () => undefined)],
    ['acquire', (key) => locker.acquire(key).then((lease) => lease.release())],
    ['tryAcquire', (key) => locker.tryAcquire(key).then((lease) => lease?.release())],
  ])('warns in %s', async (name, call) => {
    await call(`${name}:<id>`);
    expect(warnings).toEqual([WARNING]);
  });

  it.each<[string, (key: string) => Promise<unknown>]>([
    ['once', (key) => locker.once(key, () => undefined)],
    ['claim', (key) => locker.claim(key, { owner: 'ann', ttl: '1m' })],
  ])('is refused in %s, and only warns as a piece of a part', async (name, call) => {
    await expect(call(`${name}:<id>`)).rejects.toThrow('key-record-missing-value');
    await call(`${name}-<id>`);
    expect(warnings).toEqual([WARNING]);
  });

  it.each([formatKey`plain:${7}`, 'mail:<1234@example.com>', 'range:a<b', 'price:$5', 'tag:{eu}:7'])(
    'does not warn about %s',
    async (key) => {
      await locker.using(key, () => undefined);
      expect(warnings).toEqual([]);
    },
  );

  it.each(['locked', 'use-lock'])('warns about the result of a key function: %s', async (route) => {
    @Controller()
    class Orders {
      @Get('locked')
      @Locked(() => 'function:<id>')
      locked(): Promise<string> {
        return Promise.resolve('done');
      }

      @Get('use-lock')
      @UseLock(() => 'request:<id>')
      useLock(): string {
        return 'done';
      }
    }
    const app = await serve({ controllers: [Orders] });
    await request(app.getHttpServer()).get(`/${route}`).expect('done');
    await app.close();
    expect(warnings).toEqual([WARNING]);
  });
});
