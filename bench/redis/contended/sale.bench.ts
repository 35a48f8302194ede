import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Benchmark } from '../../support/benchmark.js';
import { runInChild } from '../../support/child.js';
import { assertNoViolations, assertLibraryGuarantee } from '../../support/subject.js';
import { StartBarrier } from '../../support/start-barrier.js';
import { contendedCases, PEER_SETTINGS, type Run } from '../support/cases.js';
import { countCommands, listScriptCommands } from '../support/command-count.js';
import { withRedis } from '../support/with-redis.js';
import { buy } from './sale.work.js';

const PROCESSES = 4;
const BUYERS = 500;
const STOCK = 100;
const WAIT_MS = 60_000;

const measureSale: Run = async (subject) => {
  const folder = await mkdtemp(join(tmpdir(), 'nestjs-locked-bench-'));
  const file = join(folder, 'stock');
  await writeFile(file, Int32Array.of(STOCK));
  try {
    return await withRedis(async ({ url, client }) => {
      const scriptCommands = await listScriptCommands(subject.module, url);
      const barrier = new StartBarrier(PROCESSES);
      const input = { ...subject, url, file, buyers: BUYERS, leaseMs: 10_000, waitMs: WAIT_MS };
      const [before, results] = await Promise.all([
        barrier.startAt.then(() => countCommands(client, scriptCommands)),
        Promise.all(
          Array.from({ length: PROCESSES }, () => runInChild('redis/contended/sale.work', buy, input, barrier)),
        ),
      ]);
      const sent = (await countCommands(client, scriptCommands)) - before;
      const oversold = results.reduce((sum, { sold }) => sum + sold, 0) - STOCK;
      const timedOut = results.reduce((sum, result) => sum + result.timedOut, 0);
      const expired = results.reduce((sum, result) => sum + result.expired, 0);
      assertNoViolations('an item was oversold', Math.max(0, oversold), subject);
      assertLibraryGuarantee('a buyer timed out', timedOut, subject);
      assertLibraryGuarantee('a lease expired before its release', expired, subject);
      return {
        'elapsed ms': Math.max(...results.map(({ elapsedMs }) => elapsedMs)),
        'commands/buyer': sent / (PROCESSES * BUYERS),
        oversold,
        'timed out': timedOut,
        expired,
      };
    });
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
};

export const redisSale: Benchmark = {
  name: `Redis, flash sale: ${String(PROCESSES)} processes × ${String(BUYERS)} buyers, stock ${String(STOCK)}`,
  settings: `1 ms critical section; wait ${String(WAIT_MS / 1000)} s; polling libraries at the best of 1, 10 and 50 ms; ${PEER_SETTINGS}`,
  better: 'less',
  cases: contendedCases(measureSale),
};
