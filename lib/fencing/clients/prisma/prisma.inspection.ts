import { warn, warnOnce } from '../../../core/warnings/warn.js';
import { getFields } from '../../check/result-rows.js';
import { warnAboutQueryTimeout } from '../pools/pg.query-timeout.js';

const inspected = new WeakSet<object>();

/** Warns once if `client` is a `PrismaClient` that cannot handle the timeouts of PostgreSQL. */
export function inspectPrisma(client: object): void {
  if (inspected.has(client)) return;
  inspected.add(client);
  const { adapter } = getFields(getFields(client)['_engineConfig']);
  warnAboutQueryTimeout('Prisma', client, getFields(adapter)['config']);
  if (!isPrisma6WithoutEngine(client)) return;
  warn(
    'sql-prisma-engine',
    'Prisma 6 with engineType = "client" loses a connection of its pool whenever the server ends a transaction, until all ' +
      'queries hang. Upgrade to Prisma 7, or use the default engine.',
  );
}

/** Recognises the statement with which Prisma 8 tests a connection: it is empty, and has a timeout of its own. */
export function warnAboutPrisma8(query: unknown): void {
  const { text, query_timeout: timeout } = getFields(query);
  if (text !== '' || timeout === undefined) return;
  warnOnce(
    'fencing-prisma-pool',
    'Prisma 8 seems to use a pool of joinTransactions(). After one dead connection, all its queries would fail until the ' +
      'process restarts. Pass `pg: prismaPool(pool)` to postgres().',
  );
}

function isPrisma6WithoutEngine(client: object): boolean {
  const { _clientVersion: version, _engine: engine } = client as Partial<Record<string, { name?: unknown }>>;
  return typeof version === 'string' && String(version).startsWith('6.') && engine?.name === 'ClientEngine';
}
