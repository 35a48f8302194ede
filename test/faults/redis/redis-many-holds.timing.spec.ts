// A process that holds its full quota of keys, with a small heap, while Redis restarts without its data.
import { Child } from '../../support/processes/child.js';
import { RedisCluster } from '../../support/servers/redis-cluster.js';
import type { RedisServer } from '../../support/servers/redis-server.js';
import { pollUntil } from '../../support/timing/poll-until.js';
import { STOCK, withSetup } from './restore-setup.js';
import { untilPinged } from './until-pinged.js';

const QUOTA = 10_000;
const MAX_STALL_MS = 1_000;
/** Each of the other calls sends only a hash, in place of 30 KB. */
const MAX_SCRIPT_SOURCES = 20;

interface Report {
  readonly held: number;
  readonly lost: number;
  readonly longestStallMs: number;
}

const countLocks = (server: RedisServer): Promise<number> =>
  server.administer(async (admin) => (await admin.keys('lock:key:*')).length);

async function expectAllRestored(url: string, server: RedisServer): Promise<void> {
  // No renewal is due, so other specs on this machine cannot make a lease expire.
  const settings = JSON.stringify({ url, count: QUOTA, options: { lease: '10m' } });
  const execArgv = ['--max-old-space-size=256'];
  const child = new Child<Report>('test/faults/redis/many-holds.child.mjs', [settings], { execArgv });

  const ask = (): Promise<Report> => {
    child.send('report');
    return child.receive();
  };

  try {
    await child.receive({ timeoutMs: 60_000 });
    const lockCount = await countLocks(server);
    await untilPinged(server);

    // The server has no persistence. Its files only keep its place in a cluster.
    await server.restart('kept');
    await pollUntil('the locks are restored or lost', async () => {
      const { held, lost } = await ask();
      return lost > 0 || (held === QUOTA && (await countLocks(server)) === lockCount);
    });

    const { longestStallMs, ...leases } = await ask();
    expect(leases).toEqual({ held: QUOTA, lost: 0 });
    expect(longestStallMs).toBeLessThan(MAX_STALL_MS);
    const stats = await server.administer((admin) => admin.info('commandstats'));
    expect(Number(/cmdstat_eval:calls=(\d+)/.exec(stats)?.[1])).toBeLessThan(MAX_SCRIPT_SOURCES);
  } finally {
    await child.stop();
  }
}

it(
  'restores the full quota on one server',
  withSetup(async (setup) => {
    const server = await setup.server({ ...STOCK, save: '' });
    await expectAllRestored(server.url, server);
  }),
  120_000,
);

it(
  'restores the full quota on a cluster',
  withSetup(async (setup) => {
    const cluster = await RedisCluster.start(2, { ...STOCK, save: '' });
    setup.cleanups.push(() => cluster.stop());
    await expectAllRestored(cluster.url, cluster.nodes[0]!);
  }),
  120_000,
);
