import { runNode } from '../support/processes/run-node.js';
import { firstInQuickRun } from '../support/rounds.js';

const env = { ...process.env, DATABASE_URL: 'sqlite::memory:', LOCK_URL: 'memory:', PORT: '0' };

// The gateway represents all HTTP processes, which share serve().
it.each(firstInQuickRun(['flash-sale/worker', 'flash-sale/gateway', 'transfer/accounts', 'jobs/reports']))(
  'the %s process handles only SIGINT and SIGTERM, so that a crash does not look like a shutdown',
  async (role) => {
    const result = await runNode(['test/e2e/shutdown-signals.child.mjs', role], { env });

    expect(result).toEqual({ code: 0, output: 'SIGINT SIGTERM' });
  },
  60_000,
);
