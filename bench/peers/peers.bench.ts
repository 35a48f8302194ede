/*
 * The comparisons with lock libraries for Java. A JVM needs much longer than a round to optimise its code, so each
 * library keeps its processes for all rounds, and all of them share one server.
 */

import { sendFourLetterCommand } from '../../test/support/servers/zookeeper-definition.js';
import { ZookeeperServer } from '../../test/support/servers/zookeeper-server.js';
import type { Client } from '../fleet/client.js';
import type { Fleet } from '../fleet/fleet.js';
import { Fleets } from '../fleet/fleets.js';
import { getOwnLocks, startNodeClient } from '../fleet/node-client.js';
import { withRedis } from '../redis/with-redis.js';
import type { Benchmark, Measure } from '../support/benchmark.js';
import { getChildFolder } from '../support/child.js';
import { NESTJS_LOCKED } from '../support/subject.js';
import { recordVersion } from '../support/versions.js';
import { startJavaClient } from './java-client.js';
import { type JavaLibrary, prepareJavaProgram } from './java-program.js';
import { measureWorkloads, warmUpWorkloads } from './workloads.js';

/** The warm-up on free keys. That on a busy key follows, and has a fixed number of locks. */
const JAVA_WARM_UP_MS = 30_000;
const NODE_WARM_UP_MS = 6_000;

interface Comparison {
  readonly library: JavaLibrary;
  /** The locks of the library's Java program. */
  readonly kinds: readonly string[];
  readonly settings: string;
  /** The adapter of nestjs-locked. */
  readonly module: string;
  readonly withServer: (work: (url: string) => Promise<void>) => Promise<void>;
}

function compare({ library, kinds, settings, module, withServer }: Comparison): Benchmark {
  const fleets = new Fleets();
  const ownLocks = getOwnLocks(module);
  const ownKinds = Object.keys(ownLocks);
  let startPeer: () => Client;
  let startOwn: () => Client;

  const getPeerFleet = (): Promise<Fleet> =>
    fleets.get(library.name, {
      startClient: startPeer,
      warmUp: (fleet) => warmUpWorkloads(fleet, kinds, JAVA_WARM_UP_MS),
    });
  const getOwnFleet = (): Promise<Fleet> =>
    fleets.get(getChildFolder(), {
      startClient: startOwn,
      warmUp: (fleet) => warmUpWorkloads(fleet, ownKinds, NODE_WARM_UP_MS),
    });
  const createCases = (locks: readonly string[], get: () => Promise<Fleet>): [string, Measure][] =>
    locks.map((kind) => [kind, async ({ ms }) => await measureWorkloads(await get(), kind, ms)]);

  return {
    name: `${library.name}: one worker, 64 workers on their own keys, and 4 processes × 25 workers on one key`,
    settings: `${settings}; a thread per worker; empty critical section; checks mutual exclusion`,
    around: async (runRounds) => {
      const program = await prepareJavaProgram(library);
      for (const [name, text] of Object.entries(program.versions)) recordVersion(name, text);
      await withServer(async (url) => {
        startPeer = () => startJavaClient(program, url);
        startOwn = () => startNodeClient(ownLocks, url);
        try {
          // Both warm up before the first round, so that its cases are as close in time as those of the others.
          await getPeerFleet();
          await getOwnFleet();
          await runRounds();
        } finally {
          await fleets.stop();
        }
      });
    },
    cases: Object.fromEntries([...createCases(kinds, getPeerFleet), ...createCases(ownKinds, getOwnFleet)]),
  };
}

export const redisson = compare({
  library: { name: 'Redisson', jar: /^redisson-\d/ },
  kinds: ['RLock', 'RFencedLock', 'FairLock'],
  settings:
    'Redisson with a fixed lease, cached scripts, no check for replicas, epoll on Linux x64 and two Netty threads per core',
  module: NESTJS_LOCKED,
  withServer: (work) => withRedis(({ url }) => work(url)),
});

export const curator = compare({
  library: { name: 'Curator', jar: /^curator-recipes-/ },
  kinds: ['InterProcessMutex'],
  settings: 'one ZooKeeper server that flushes its log to disk',
  module: `zookeeper/${NESTJS_LOCKED}`,
  withServer: async (work) => {
    const server = await ZookeeperServer.start({ forceSync: 'yes' });
    try {
      recordVersion('ZooKeeper', await sendFourLetterCommand(server.port, 'srvr'));
      await work(server.url);
    } finally {
      await server.stop();
    }
  },
});
