import { mkdtemp, rm } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { runNpm } from '../../support/package/packed.js';
import { type SqlServer, startMariadb, startPostgres } from '../../support/servers/sql-server.js';
import { DRILL_TIMEOUT_MS } from './drill.js';
import { describeRedisDrills } from './redis.drills.js';
import { drillMysqlPool, drillMysqlUrl, drillPostgres } from './sql.drills.js';

/** The oldest versions that the startup accepts. */
const DRIVERS = ['ioredis@5.4.2', 'mysql2@2.2.5', 'pg@8.7.0'];

let folder: string;
let mariadb: SqlServer;
let postgres: SqlServer;

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), 'nestjs-locked-drivers-'));
  await runNpm(folder, 'install', ...DRIVERS, '--no-audit', '--no-fund', '--ignore-scripts');
  [mariadb, postgres] = await Promise.all([startMariadb(), startPostgres()]);
}, 300_000);
afterAll(() => Promise.all([mariadb.stop(), postgres.stop(), rm(folder, { recursive: true })]));

function load(name: string): never {
  return createRequire(join(folder, 'package.json'))(name) as never;
}

describeRedisDrills('the oldest ioredis', () => load('ioredis'));

it.each([
  ['the oldest mysql2 and a URL', () => drillMysqlUrl(mariadb.adminUrl, load('mysql2'))],
  ['the oldest mysql2 and a pool', () => drillMysqlPool(mariadb.adminUrl, load('mysql2'))],
  ['the oldest pg', () => drillPostgres(postgres.adminUrl, load('pg'))],
])('loses no lease with %s', (_, expectNoLoss) => expectNoLoss(), DRILL_TIMEOUT_MS);
