// Runs the examples of "Lock a method" and "LockService".
import { once } from 'node:events';
import { request, type ServerResponse } from 'node:http';
import { setTimeout } from 'node:timers/promises';
import { jest } from '@jest/globals';
import type { INestApplicationContext, Type } from '@nestjs/common';
import { ContextIdFactory } from '@nestjs/core';
import { type LockModuleOptions, LockService, memory } from 'nestjs-locked';
import { defer } from 'rxjs';
import { DataSource, EntitySchema } from 'typeorm';
import { getLocker } from '../../../lib/nest/service/lock.service.js';
import { allowWarnings } from '../../support/allow-warnings.js';
import { readCodeBlocks } from '../../support/manual.js';
import { boot, callWhileHeldAndFree, getResultOrCode, serve, until } from '../../support/nest/application.js';
import { startSqlServer } from '../../support/servers/sql-server.js';
import { APPLICATION_CODE, buildReport, uploadToCatalog } from './application-code.js';
import { importExample } from './import-example.js';

const LOCK_A_METHOD = 'docs/guides/lock-a-method.md';
const LOCK_SERVICE = 'docs/guides/lock-service.md';

type Options = Pick<LockModuleOptions, 'maxHold' | 'strict' | 'wait'>;
type Example = Record<
  'build' | 'pay' | 'placeOrder' | 'publish' | 'rebuild' | 'rebuildIfFree' | 'report',
  (id: number | string, requestKey?: string) => Promise<unknown>
>;

const log = jest.spyOn(console, 'log').mockReturnValue(undefined);
let app: INestApplicationContext;

/** Starts an application with the one class that the code exports, and returns its instance. */
async function start(code: string, options: Options = {}): Promise<Example> {
  const exported = await importExample<Record<string, Type<Example>>>({ 'example.ts': code });
  const [provider] = Object.values(exported) as [Type<Example>];
  app = await boot({ providers: [provider] }, { backend: memory(), ...options });
  return app.get(provider);
}

/** Starts the methods of a section, which the page shows without their class. */
async function startMethods(page: string, heading: string, options?: Options): Promise<Example> {
  const methods = (await readCodeBlocks(page, heading)).filter((code) => !code.startsWith('// src/'));
  return await start(
    `
    import { ConflictException, Injectable, NotFoundException } from '@nestjs/common';
    import { lastValueFrom } from 'rxjs';
    import { formatKey, Locked, LockService } from 'nestjs-locked';
    import { buildReport, uploadToCatalog } from '${APPLICATION_CODE}';
    @Injectable()
    export class Example {
      constructor(private readonly locks: LockService) {}
      ${methods.join('\n')}
    }`,
    options,
  );
}

afterEach(async () => {
  await app.close();
  jest.clearAllMocks();
});

it.each([
  [LOCK_A_METHOD, 'Lock a method', undefined],
  [LOCK_SERVICE, 'LockService', 'Report 7'],
])('the first example of %s builds a report one call at a time', async (page, heading, result) => {
  const [code = ''] = await readCodeBlocks(page, heading);
  const reports = await start(code);
  expect(await Promise.all([reports.build(7), reports.build(7)])).toEqual([result, result]);
  expect(log.mock.calls.flat()).toEqual(['Start 7', 'End 7', 'Start 7', 'End 7']);
});

it('a webhook runs although its sender has given up on a busy key', async () => {
  const [code = ''] = await readCodeBlocks(LOCK_A_METHOD, 'Webhooks');
  const example = await importExample<Record<'PaymentsService' | 'WebhooksController', Type>>({ 'example.ts': code });
  const server = await serve({ providers: [example.PaymentsService], controllers: [example.WebhooksController] });
  app = server;
  const locks = app.get(LockService);
  const lease = await locks.acquire('order:7');

  const headers = { 'content-type': 'application/json' };
  const sender = request(`${await server.getUrl()}/webhooks/paid`, { method: 'POST', headers }).end('{"orderId":"7"}');
  const [, response] = (await once(server.getHttpServer(), 'request')) as [unknown, ServerResponse];
  await until(() => getLocker(locks, 'default', 'the test')?.counts().waiting === 1);
  await Promise.all([once(sender.destroy(), 'error'), once(response, 'close')]);

  await lease.release();
  await locks.using('order:7', () => expect(log.mock.calls).toEqual([['Paid 7']]));
});

it('send() locks an invoice only for the tenant of its request', async () => {
  type Invoices = Type<{ send(id: number): Promise<string> }>;
  const [code = ''] = await readCodeBlocks(LOCK_A_METHOD, 'A key with the current tenant');
  const { CurrentTenant, InvoicesService } = await importExample<{ CurrentTenant: Type; InvoicesService: Invoices }>({
    'example.ts': `
      import { Inject, Injectable } from '@nestjs/common';
      import { REQUEST } from '@nestjs/core';
      import { formatKey, Locked } from 'nestjs-locked';
      @Injectable()
      export class CurrentTenant {
        constructor(@Inject(REQUEST) request) { this.id = request.tenant; }
      }
      ${code}`,
  });
  app = await boot({ providers: [CurrentTenant, InvoicesService] }, { backend: memory(), wait: 0 });
  const sendAs = (tenant: string) => async () => {
    const contextId = ContextIdFactory.create();
    app.registerRequestByContextId({ tenant }, contextId);
    return await (await app.resolve(InvoicesService, contextId)).send(7);
  };
  const sent = 'invoice 7 is sent';
  expect(await callWhileHeldAndFree(app, 'invoice:acme:7', sendAs('acme'))).toEqual(['LOCK_BUSY', sent]);
  expect(await callWhileHeldAndFree(app, 'invoice:acme:7', sendAs('globex'))).toEqual([sent, sent]);
});

it('pay() charges once for five concurrent calls, also after a failed check and a failed charge', async () => {
  const example = await startMethods(LOCK_A_METHOD, 'Lock a method');
  let charges = 0;
  const isPaid = jest.fn(() => Promise.resolve(charges > 0)).mockRejectedValueOnce(new Error('No database'));
  // Imitates a payment service.
  const charge = jest.fn(() => setTimeout(300).then(() => ++charges)).mockRejectedValueOnce(new Error('Declined'));
  Object.assign(example, { orders: { isPaid }, client: { send: () => defer(charge) } });
  const calls = [1, 2, 3, 4, 5].map(() => example.pay(7).catch((error: unknown) => (error as Error).message));
  expect(await Promise.all(calls)).toEqual(['No database', 'Declined', 1, 'Conflict', 'Conflict']);
});

it('placeOrder() locks only a request that has an Idempotency-Key, in either case', async () => {
  const example = await startMethods('docs/reference/keys.md', 'Lock an optional key');
  Object.assign(example, { findOrCreateOrder: () => Promise.resolve('placed') });
  const requestKey = '0b7e4c1a-5d3f-4a9e-8c2b-6f1d0e9a7b35';
  const call = (key?: string) =>
    callWhileHeldAndFree(app, `order-request:7:${requestKey}`, () => example.placeOrder(7, key));
  expect(await call(requestKey.toUpperCase())).toEqual(['LOCK_BUSY', 'placed']);
  for (const key of [undefined, '']) expect(await call(key)).toEqual(['placed', 'placed']);
});

it('report() excludes both the old and the new spelling during a change of its key', async () => {
  allowWarnings(/^NESTJS_LOCKED_KEY /);
  const id = '0B7E4C1A-5D3F-4A9E-8C2B-6F1D0E9A7B35';
  const example = await startMethods('docs/reference/keys.md', 'Change the spelling of a key', {
    wait: 0,
    strict: { allow: ['key-spelling'] },
  });

  for (const spelling of [id, id.toLowerCase()]) {
    const [whileHeld, whileFree] = await callWhileHeldAndFree(app, `order:${spelling}`, () => example.report(id));
    expect([whileHeld, whileFree]).toEqual(['LOCK_BUSY', 'a report']);
  }
});

it('publish() rejects a UUID in upper case, which finds the same row under another key', async () => {
  allowWarnings(/^NESTJS_LOCKED_KEY /);
  const id = '0b7e4c1a-5d3f-4a9e-8c2b-6f1d0e9a7b35';
  const Item = new EntitySchema<{ id: string }>({ name: 'item', columns: { id: { type: 'uuid', primary: true } } });
  const example = await startMethods(LOCK_A_METHOD, 'One spelling for each ID', {
    strict: { allow: ['key-spelling'] },
  });
  const server = await startSqlServer('postgres');
  const dataSource = new DataSource({ type: 'postgres', url: server.adminUrl, entities: [Item], synchronize: true });
  try {
    const items = (await dataSource.initialize()).getRepository(Item);
    Object.assign(example, { items });
    await items.insert({ id });
    expect(await items.findOneBy({ id: id.toUpperCase() })).toEqual({ id });
    await expect(example.publish(id.toUpperCase())).rejects.toThrow('Not Found');
    await example.publish(id);
    expect(uploadToCatalog.mock.calls).toEqual([[{ id }]]);
  } finally {
    await dataSource.destroy();
    await server.stop();
  }
}, 120_000);

describe('a lease that is acquired manually', () => {
  const useLock = (wait = 0) => getResultOrCode(() => app.get(LockService).using('report:7', { wait }, () => 'free'));
  let example: Example;

  beforeEach(async () => {
    example = await startMethods(LOCK_SERVICE, 'Acquire and release manually');
  });

  describe.each(['rebuild', 'rebuildIfFree'] as const)('by %s()', (method) => {
    it('is held during the work, even against a call of the holder, and released afterwards', async () => {
      buildReport.mockImplementationOnce(async () => String(await useLock(50)));
      expect(await example[method]('7')).toBe('LOCK_TIMEOUT');
      expect(await useLock()).toBe('free');
    });

    it('is released if the work fails', async () => {
      buildReport.mockRejectedValueOnce(new Error('failed'));
      await expect(example[method]('7')).rejects.toThrow('failed');
      expect(await useLock()).toBe('free');
    });

    it('fails the call if it is lost during the work', async () => {
      await app.close();
      example = await startMethods(LOCK_SERVICE, 'Acquire and release manually', { maxHold: 20 });
      // The work lasts until another caller has had the lock.
      buildReport.mockImplementationOnce(async () => String(await useLock(15_000)));
      expect(await getResultOrCode(() => example[method]('7'))).toBe('LOCK_LOST');
    });
  });

  it('is not waited for by rebuildIfFree()', async () => {
    expect(await callWhileHeldAndFree(app, 'report:7', () => example.rebuildIfFree('7'))).toEqual(['busy', 'a report']);
  });
});
