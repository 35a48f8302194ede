import { randomUUID } from 'node:crypto';
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { BullModule, getQueueToken } from '@nestjs/bullmq';
import type { Type } from '@nestjs/common';
import { Test, type TestingModule } from '@nestjs/testing';
import type { Queue } from 'bullmq';
import { LockModule, LockService, StaleTokenError } from 'nestjs-locked';
import { type FenceExecutor, fenceTableDdl, guard } from 'nestjs-locked/fencing';
import pg from 'pg';
import ts from 'typescript';
import { Lockers } from '../../support/cli/lockers.js';
import { readCodeBlocks } from '../../support/manual.js';
import type { Child } from '../../support/processes/child.js';
import { type Server, startServer } from '../../support/servers/start-server.js';
import { pollUntil } from '../../support/timing/poll-until.js';
import { Children } from './children.js';
import { allowWarnings } from '../../support/allow-warnings.js';

allowWarnings(/^NESTJS_LOCKED_KEY .* both a claim and a lock/, /^NESTJS_LOCKED_FENCING guard\(\) ran outside/);

const children = new Children();
let redis: Server;

/** Compiles the files of one example in the guide. Returns their folder, from which they can import the package. */
async function compileExample(page: string, heading: string): Promise<string> {
  await mkdir('.tmp', { recursive: true });
  const folder = await mkdtemp(resolve('.tmp/claims-'));
  const compilerOptions = {
    experimentalDecorators: true,
    emitDecoratorMetadata: true,
    module: ts.ModuleKind.ESNext,
    target: ts.ScriptTarget.ES2022,
  };
  for (const code of await readCodeBlocks(`docs/recipes/${page}`, heading)) {
    const name = /^\/\/ src\/(.+)\.ts\n/.exec(code)![1]!;
    await writeFile(join(folder, `${name}.js`), ts.transpileModule(code, { compilerOptions }).outputText);
  }
  return folder;
}

beforeAll(async () => {
  redis = await startServer('redis');
}, 120_000);
afterAll(() => redis.stop());

describe('the edit lock of the guide, on two instances', () => {
  const lockers = new Lockers();
  let folder: string;
  let postgres: Server;
  let database: pg.Client;
  const instances: { child: Child; url: string }[] = [];

  beforeAll(async () => {
    [folder, postgres] = await Promise.all([compileExample('edit-lock.md', 'An edit lock'), startServer('postgres')]);
    while (instances.length < 2) {
      const child = children.start('editor', folder, redis.url, postgres.url);
      instances.push({ child, url: String(await child.receive()) });
    }
    database = new pg.Client(postgres.url);
    await database.connect();
    await database.query(fenceTableDdl('postgres'));
    await database.query('TRUNCATE document');
    await database.query("INSERT INTO document (id, text) SELECT generate_series(1, 5), 'draft'");
  }, 180_000);

  afterAll(async () => {
    await children.stopAll();
    await database.query('DROP TABLE document, nestjs_locked_fences');
    await Promise.all([database.end(), lockers.stop(), rm(folder, { recursive: true })]);
    await postgres.stop();
  });

  /** A browser tab whose requests alternate between the instances, starting with the first. */
  function createTab(user: string, id: number, tab: string = randomUUID()) {
    let requestCount = 0;
    const send = async (method: string, body?: object): Promise<Record<string, unknown>> => {
      const response = await fetch(`${instances[requestCount++ % 2]!.url}/documents/${id}/editor`, {
        method,
        headers: { 'content-type': 'application/json', 'x-user': user, 'x-tab': tab },
        body: body ? JSON.stringify(body) : null,
      });
      return { status: response.status, ...(JSON.parse((await response.text()) || '{}') as object) };
    };
    return {
      show: () => send('GET'),
      open: (force?: unknown) => send('POST', { force }),
      renew: (token: unknown) => send('PUT', { token }),
      save: (token: unknown, text: string) => send('PUT', { token, text }),
      close: (token: unknown) => send('DELETE', { token }),
    };
  }

  it('names the editor, allows a takeover, and rejects the former owner', async () => {
    const [ann, bob] = [createTab('ann', 1), createTab('bob', 1)];
    const { token } = await ann.open();
    expect([await ann.renew(token), await ann.save(token, 'by ann')]).toEqual([{ status: 200 }, { status: 200 }]);
    expect(await bob.show()).toEqual({ status: 200, editor: 'ann' });
    expect(await bob.open()).toEqual({ status: 409, editor: 'ann' });
    expect(await createTab('ann', 1).open()).toMatchObject({ status: 409, editor: 'ann' });

    const takeover = await bob.open(true);
    expect(takeover).toMatchObject({ status: 201, text: 'by ann' });
    expect(await ann.renew(token)).toMatchObject({ status: 409, editor: 'bob' });
    for (const sent of [token, takeover['token']]) expect(await ann.save(sent, 'late')).toMatchObject({ status: 409 });
    await ann.close(token);
    expect(await bob.save(takeover['token'], 'by bob')).toEqual({ status: 200 });

    await bob.close(takeover['token']);
    expect([await ann.renew(token), await ann.save(token, 'late')]).toMatchObject([{ status: 409 }, { status: 409 }]);
    expect(await bob.show()).toEqual({ status: 200, editor: null });
    expect(await ann.open()).toMatchObject({ status: 201, text: 'by bob' });
  });

  it('ignores the late requests of a tab that has closed and opened again', async () => {
    const ann = createTab('ann', 5);
    const former = await ann.open();
    await ann.close(former['token']);
    const { token } = await ann.open();
    expect(await ann.renew(former['token'])).toMatchObject({ status: 409 });
    await ann.close(former['token']);
    expect(await ann.save(token, 'by ann')).toEqual({ status: 200 });
  });

  it('lets the database reject a save that renewed its claim before the takeover', async () => {
    const [ann, bob] = [createTab('ann', 2), createTab('bob', 2)];
    const { token } = await ann.open();
    const { child } = instances[1]!;
    const save = ann.save(token, 'late');
    await child.receive();
    await bob.open(true);
    child.send('resume');
    expect(await save).toMatchObject({ status: 409, code: 'LOCK_STALE_TOKEN' });
    expect(await bob.open()).toMatchObject({ text: 'draft' });
  });

  it('keeps a huge token out of the fence, and answers invalid input with 400', async () => {
    const ann = createTab('ann', 3);
    const { token } = await ann.open();
    expect(await ann.save(String(2n ** 62n), 'forged')).toMatchObject({ status: 409 });
    expect(await ann.save(token, 'by ann')).toEqual({ status: 200 });
    const bob = createTab('bob', 3);
    const responses = [await bob.open(null), await bob.open('yes'), await ann.renew(undefined), await ann.close(null)];
    expect(responses.map(({ status }) => status)).toEqual([409, 400, 400, 400]);
    expect(await createTab('bob', 4, 't'.repeat(300)).open()).toMatchObject({ status: 400 });
  });

  it('guard() rejects a former claim, and is not affected by a newer lease on the key', async () => {
    const locker = await lockers.open(redis.url);
    const table = 'claim_fences';
    await database.query(fenceTableDdl('postgres', table));
    const execute: FenceExecutor = async (sql, params) => (await database.query(sql, params)).rowCount;
    const check = async (fence: Parameters<typeof guard>[0]) => {
      await database.query('BEGIN');
      try {
        await guard(fence, execute, { engine: 'postgres', table });
      } finally {
        await database.query('COMMIT');
      }
    };
    await locker.claim('report', { owner: 'ann', ttl: '1m' });
    const former = (await locker.getClaim('report'))!;
    await locker.using('report', check);
    await check(former);
    await locker.claim('report', { owner: 'bob', ttl: '1m', force: true });
    await check((await locker.getClaim('report'))!);
    await expect(check(former)).rejects.toThrow(StaleTokenError);
    await database.query(`DROP TABLE ${table}`);
  });
});

describe('the checkout of the guide', () => {
  let folder: string;
  let api: TestingModule;
  let checkout: { start(cartId: string): Promise<void> };

  beforeAll(async () => {
    folder = await compileExample('claims.md', 'Example: a lock that a job releases');
    const { CheckoutService } = (await import(join(folder, 'checkout.service.js'))) as { CheckoutService: Type };
    const imports = [
      BullModule.forRoot({ connection: { url: redis.url } }),
      BullModule.registerQueue({ name: 'checkout' }),
      LockModule.forRoot({ backend: redis.url }),
    ];
    api = await (await Test.createTestingModule({ imports, providers: [CheckoutService] }).compile()).init();
    checkout = api.get(CheckoutService);
  }, 120_000);

  afterAll(async () => {
    await children.stopAll();
    await api.get<Queue>(getQueueToken('checkout')).obliterate({ force: true });
    await Promise.all([api.close(), rm(folder, { recursive: true })]);
  });

  it('is released by a job in another process, and a job whose claim has ended places no order', async () => {
    const locks = api.get(LockService);
    await checkout.start('ended');
    await locks.releaseClaim('cart:ended', (await locks.getClaim('cart:ended'))!.owner);
    await checkout.start('held');
    const claim = await locks.getClaim('cart:held');

    const worker = children.start('checkout', folder, redis.url);
    expect(await worker.receive()).toEqual({ cartId: 'held', token: String(claim?.token) });
    await expect(checkout.start('held')).rejects.toThrow('already being checked out');
    expect(await api.get<Queue>(getQueueToken('checkout')).getFailedCount()).toBe(1);
    expect(await locks.getClaim('cart:ended')).toBeUndefined();

    worker.send('finish');
    await pollUntil('the job releases the claim', async () => (await locks.getClaim('cart:held')) === undefined);

    const queue = api.get<Queue>(getQueueToken('checkout'));
    const repeated = await queue.add('order', { cartId: 'held', owner: claim?.owner, token: String(claim?.token) });
    await pollUntil('the repeated job ends', async () => /completed|failed/.test(await repeated.getState()));
    expect(await repeated.getState()).toBe('completed');
  }, 120_000);
});
