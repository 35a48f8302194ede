// Completes the adapter of an SQL client (see client-adapter.ts). A hand-written `TransactionClient` may wrap any
// library, so every client also gets the hooks that recognise their library by themselves, such as Prisma's watchdog.

import type { ClientError } from '../check/fence.diagnosis.js';
import { getFields } from '../check/result-rows.js';
import { type AdaptedClient, type ClientAdapter, getHooks } from '../transaction/client/client-adapter.js';
import type { TransactionClient } from '../transaction/client/transaction-client.js';
import { inspectMikroOrm } from './mikro-orm/mikro-orm.inspection.js';
import { USE_DETACHED } from './outside-write.check.js';
import { warnAboutPostgresJs3 } from './postgres-js.js';
import { guardPostgresJs, inspectPostgresJs } from './postgres-js.watcher.js';
import { decodePrismaError } from './prisma/prisma.errors.js';
import { inspectPrisma } from './prisma/prisma.inspection.js';
import { startPrismaWatchdog } from './prisma/prisma.watchdog.js';

const POSTGRES_JS_ADVICE = `Send all reads and writes through currentTransaction(sql), and nest with its savepoint(). ${USE_DETACHED}`;

export function adaptClient<Tx>(client: TransactionClient<Tx>): AdaptedClient<Tx> {
  const hooks = getHooks(client);

  const inspect: ClientAdapter['inspect'] = (tx, engine) => {
    if (engine === 'postgres') inspectPostgresClient(client.client);
    return hooks.inspect?.(tx, engine);
  };

  const watch: ClientAdapter['watch'] = (tx, monitor) => {
    guardPostgresJs(client.client, tx, monitor, POSTGRES_JS_ADVICE);
    return hooks.watch?.(tx, monitor) ?? {};
  };

  return { client, adapter: { decodeError, startWatchdog: startPrismaWatchdog, ...hooks, inspect, watch } };
}

/** Sequelize has the driver's error in `original`. Drizzle has it in `cause`, next to `query`. */
function decodeError(error: unknown, { trustsCause } = { trustsCause: true }): ClientError {
  const { original, cause, query } = getFields(error);
  const inner = original ?? (trustsCause || query !== undefined ? cause : undefined) ?? error;
  return decodePrismaError(error) ?? decodePrismaError(inner) ?? getFields(inner);
}

function inspectPostgresClient(client: object): void {
  warnAboutPostgresJs3(client);
  inspectPostgresJs(client);
  inspectPrisma(client);
  inspectMikroOrm(client);
}
