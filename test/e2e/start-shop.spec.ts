import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { text as readText } from 'node:stream/consumers';
import request from 'supertest';
import { MAX_WAITING } from '../../sample-app/src/gateway/waiting-room.js';
import { runNode } from '../support/processes/run-node.js';
import { firstInQuickRun, IS_FULL_RUN, oneInQuickRun } from '../support/rounds.js';
import { startRedis } from '../support/servers/redis-server.js';
import { startSqlServer } from '../support/servers/sql-server.js';

const MAIN = resolve('dist/sample-app/src/main.js');
const ENV = {
  ...process.env,
  NODE_OPTIONS: '',
  HOST: undefined,
  PORT: '0',
  DATABASE_URL: undefined,
  LOCK_URL: undefined,
};
const TIMEOUT_MS = 180_000;

describe('npm run start:shop', () => {
  let folder: string;
  const cleanups: (() => Promise<unknown>)[] = [];

  beforeEach(async () => {
    folder = await mkdtemp(join(tmpdir(), 'start-shop-'));
  });

  afterEach(async () => {
    for (const cleanup of cleanups.splice(0).reverse()) await cleanup();
    await rm(folder, { recursive: true, force: true });
  });

  /** Resolves when the shop has printed its `curl` command. */
  async function startShop(env: NodeJS.ProcessEnv) {
    const child = spawn('npm', ['run', 'start:shop'], { env: { ...ENV, ...env } });
    // The pipes close only when the shop has exited too.
    const closed = once(child, 'close');
    let output = '';
    const stop = async () => {
      child.kill();
      await closed;
      return output;
    };
    cleanups.push(stop);
    const [, url = '', body = ''] = await new Promise<string[]>((onReady, onExit) => {
      const read = (text: string) => {
        const command = /curl -X POST (\S+)\/orders -H 'content-type: application\/json' -d '(.*)'/.exec(
          (output += text),
        );
        if (command) onReady(command);
      };
      for (const stream of [child.stdout, child.stderr]) stream.setEncoding('utf8').on('data', read);
      closed.then(() => onExit(new Error(`The shop has exited:\n${output}`)), onExit);
    });
    const post = (order: object | string) => request(url).post('/orders').type('json').send(order);
    return { url, body, post, stop };
  }

  async function startStorage(database: 'sqlite' | 'postgres' | 'mariadb', locks: 'default' | 'redis') {
    const sql = database === 'sqlite' ? undefined : await startSqlServer(database);
    if (sql) cleanups.push(() => sql.stop());
    const redis = locks === 'redis' ? await startRedis() : undefined;
    if (redis) cleanups.push(() => redis.stop());
    return { DATABASE_URL: sql?.adminUrl ?? `sqlite:${join(folder, 'shop.db')}`, LOCK_URL: redis?.url };
  }

  it.each(
    firstInQuickRun([
      ['sqlite', 'default'],
      ['postgres', 'default'],
      ['mariadb', 'default'],
      ['postgres', 'redis'],
    ] as const),
  )(
    'sells exactly 100 lamps on two instances that start together, and none after a restart: %s, %s locks',
    async (database, locks) => {
      const env = await startStorage(database, locks);
      const shops = await Promise.all([startShop(env), startShop(env)]);
      await shops[0].post(shops[0].body).expect(201, { outcome: 'sold' });
      await shops[1].post({ requestId: 'a', buyer: 'second-buyer', sku: 'LAMP' }).expect(409, /unknown SKU/);
      await shops[1].post({ requestId: 'b', buyer: 'declined', sku: 'lamp' }).expect(409, /payment declined/);

      // Each of 150 buyers orders from both instances at once.
      const buy = (buyer: string) =>
        shops.map(({ post }, i) => post({ requestId: `${buyer}-${i}`, buyer, sku: 'lamp' }));
      const statuses: number[] = [];
      for (let round = 0; round < 5; round++) {
        const buyers = Array.from({ length: 30 }, (_, i) => `buyer-${round}-${i}`);
        for (const { status } of await Promise.all(buyers.flatMap(buy))) statuses.push(status);
      }
      expect([201, 409].map((code) => statuses.filter((status) => status === code).length)).toEqual([99, 201]);

      const output = (await Promise.all(shops.map(({ stop }) => stop()))).join('');
      const sales = output.match(/Sold one lamp to [\w-]+/g) ?? [];
      expect([sales.length, new Set(sales).size]).toEqual([100, 100]);
      expect(output).not.toMatch(/ERROR|LockWarning/);

      const restarted = await startShop(env);
      await restarted.post({ requestId: 'c', buyer: 'second-buyer', sku: 'lamp' }).expect(409, /sold out/);
      await restarted.post(restarted.body).expect(201);
    },
    TIMEOUT_MS,
  );

  if (IS_FULL_RUN) {
    it(
      'refuses an order that finds the waiting room full',
      async () => {
        const { url } = await startShop(await startStorage('sqlite', 'default'));
        const emptyOrder = (connection: string) =>
          `POST /orders HTTP/1.1\r\nHost: shop\r\nConnection: ${connection}\r\n\r\n`;
        // The shop reads these pipelined requests in one turn, so all of them arrive before the first is admitted.
        const buyer = connect(Number(new URL(url).port), '127.0.0.1');
        buyer.write(emptyOrder('keep-alive').repeat(MAX_WAITING) + emptyOrder('close'));

        const statuses = (await readText(buyer)).match(/(?<=HTTP\/1\.1 )\d+/g);
        expect(statuses).toEqual([...Array<string>(MAX_WAITING).fill('400'), '503']);
      },
      TIMEOUT_MS,
    );
  }

  it.each(
    oneInQuickRun(4, [
      [{ PORT: 'http' }, 'PORT must be'],
      [{ PORT: '65536' }, 'PORT must be'],
      [{ NODE_ENV: 'production' }, 'DATABASE_URL must be set'],
      [{ DATABASE_URL: 'sqlite::memory:' }, 'DATABASE_URL must be'],
      [{ DATABASE_URL: 'mysql://user:secret@127.0.0.1:port/shop' }, 'DATABASE_URL must be'],
      [{ LOCK_URL: 'nosql://user:secret@127.0.0.1' }, 'nosql'],
      [{ LOCK_URL: 'sqlite:./shop.db' }, 'different SQLite files'],
    ]),
  )(
    'refuses to start with %j, and prints no password',
    async (env, message) => {
      const { code, output } = await runNode([MAIN], { cwd: folder, env: { ...ENV, ...env } });

      expect({ code, output }).toEqual({ code: 1, output: expect.stringContaining(message) });
      expect(output).not.toContain('secret');
    },
    TIMEOUT_MS,
  );
});
