// Several processes contend while a Redis without persistence is restarted. The full run also measures the last release,
// alone and together with the present code.
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Project } from '../../support/package/project.js';
import { RELEASE_TARBALL } from '../../support/package/release.js';
import { printNote } from '../../support/print-note.js';
import { Child } from '../../support/processes/child.js';
import { TcpProxy } from '../../support/proxy/tcp-proxy.js';
import { createSeededRandom } from '../../support/random.js';
import { IS_FULL_RUN, SEED } from '../../support/rounds.js';
import { RedisCluster } from '../../support/servers/redis-cluster.js';
import { type RedisServer, startRedis } from '../../support/servers/redis-server.js';
import { startTogether, stopAll } from '../../support/servers/start-together.js';
import { pollUntil } from '../../support/timing/poll-until.js';

const SCRIPT = 'test/faults/redis/restart-chaos.child.mjs';
const STOCK = { appendonly: 'no' };
const PROCESSES = 3;
const COUNTERS = ['a', 'b', 'c', 'd'];
/** One key on each master of the cluster. Their sections outlast a restart, and the 2 s for which a node then refuses requests. */
const SLOW = { keys: ['a', 'b'], workMs: 6_000 };
const POOL = { key: 'pool', permits: 2 };
/** Each round has every kind of restart once. */
const ROUNDS = IS_FULL_RUN ? 2 : 1;
/** The subscriber of an ioredis Cluster closes one socket repeatedly while its node is down. */
const DRIVER_WARNING = /^.*11 close listeners added to \[Socket\].*\n(\(Use .*\n)?/gm;

interface Start {
  readonly key: string;
  readonly start: number;
}

interface Section extends Start {
  readonly end: number;
  readonly token: string;
}

interface Deployment {
  readonly servers: readonly RedisServer[];
  readonly urls: readonly string[];
}

const DEPLOYMENTS: Record<string, () => Promise<Deployment>> = {
  'one server': () => startServers(1),
  'a quorum': () => startServers(3),
  'a cluster': async () => {
    const { nodes, url } = await RedisCluster.start(2, STOCK);
    return { servers: nodes, urls: [url] };
  },
};

async function startServers(count: number): Promise<Deployment> {
  const servers = await startTogether(Array.from({ length: count }, () => startRedis({ config: STOCK })));
  return { servers, urls: servers.map(({ url }) => url) };
}

/** Keeps the folder, in which a cluster's node has its configuration. */
async function restartEmpty(server: RedisServer): Promise<void> {
  const [, folder = ''] = await server.administer((admin) => admin.config('GET', 'dir'));
  await rm(join(folder, 'dump.rdb'), { force: true });
  await server.restart('kept');
}

const RESTARTS: readonly ((server: RedisServer, random: () => number) => Promise<void>)[] = [
  restartEmpty,
  async function restartFromSnapshot(server, random) {
    await server.administer((admin) => admin.save());
    await sleep(300 + 700 * random());
    await server.restart('kept');
  },
  async function restartTwice(server, random) {
    await restartEmpty(server);
    await sleep(500 * random());
    await restartEmpty(server);
  },
];

/** Counts the sections that began while their key had all the holders that it allows. */
function countOverlaps(sections: readonly Section[]): number {
  return sections.filter(({ key, start }) => {
    const others = sections.filter((other) => other.key === key && other.start < start && other.end > start);
    return others.length >= (key === POOL.key ? POOL.permits : 1);
  }).length;
}

function countFallenTokens(sections: readonly Section[]): number {
  return COUNTERS.flatMap((counter) => {
    const inOrder = sections.filter(({ key }) => key === counter).sort((a, b) => a.start - b.start);
    return inOrder.filter(({ token }, i) => BigInt(token) <= BigInt(inOrder[i - 1]?.token ?? 0));
  }).length;
}

/** The processes run the scripts in turn. */
async function runChaos(scripts: readonly string[], { servers, urls }: Deployment) {
  const startedAt = performance.now();
  const random = createSeededRandom(SEED);
  const folder = await mkdtemp(join(tmpdir(), 'nestjs-locked-chaos-'));
  await Promise.all(COUNTERS.map((key) => writeFile(join(folder, key), '0')));

  // A quorum has no permits.
  const locks = [...COUNTERS.map((key) => ({ key })), ...(urls.length === 1 ? [POOL] : [])];
  const createWorkTimes = (key: string) =>
    SLOW.keys.includes(key)
      ? [SLOW.workMs]
      : Array.from({ length: 16 }, () => Math.round(random() < 0.2 ? 2_000 * random() : 50));
  // Each process of a quorum is cut off from another server, so its locks have a bare majority.
  const deadLink = await TcpProxy.start(servers[0]!.url);
  deadLink.refuse();
  const children = Array.from({ length: PROCESSES }, (_, index) => {
    const ownUrls = urls.map((url, i) => (urls.length > 1 && i === index ? deadLink.url : url));
    const plans = locks.map((lock) => ({ ...lock, workTimes: createWorkTimes(lock.key) }));
    const script = scripts[index % scripts.length]!;
    return new Child<Start | Section>(script, [JSON.stringify({ urls: ownUrls, folder, plans })], { silent: true });
  });

  const getMessages = () => children.flatMap(({ messages }) => messages);

  const untilAllKeysWork = (): Promise<void> => {
    const since = Number(process.hrtime.bigint()) / 1e6;
    const works = ({ key }: { key: string }) => getMessages().some((each) => each.key === key && each.start > since);
    return pollUntil('every key has a new holder', () => Promise.resolve(locks.every(works)), 60_000);
  };

  try {
    // A process that first connects after a restart does not pause.
    const haveAllWorked = () => Promise.resolve(children.every(({ messages }) => messages.length > 0));
    await pollUntil('every process has held a key', haveAllWorked, 60_000);
    await untilAllKeysWork();

    for (let round = 0; round < ROUNDS; round++) {
      for (const restart of RESTARTS) {
        await restart(servers[Math.floor(random() * servers.length)]!, random);
        await untilAllKeysWork();
      }
    }

    for (const child of children) child.send('stop');

    for (const child of children) {
      const { code } = await child.exited;
      expect([code, child.output.replace(DRIVER_WARNING, '')]).toEqual([0, '']);
    }

    const sections = getMessages().filter((message) => 'end' in message);
    const counts = await Promise.all(COUNTERS.map(async (key) => Number(await readFile(join(folder, key), 'utf8'))));
    return {
      overlaps: countOverlaps(sections),
      lostUpdates: sections.filter(({ key }) => key !== POOL.key).length - counts.reduce((a, b) => a + b),
      fallenTokens: countFallenTokens(sections),
      finishedSections: sections.length,
      // A pause makes the run longer.
      seconds: Math.round((performance.now() - startedAt) / 1000),
    };
  } finally {
    await Promise.all(children.map((child) => child.stop()));
    await deadLink.close();
    await rm(folder, { recursive: true, force: true });
  }
}

async function measure(scripts: readonly string[], start: () => Promise<Deployment>): ReturnType<typeof runChaos> {
  const deployment = await start();

  try {
    return await runChaos(scripts, deployment);
  } finally {
    await stopAll(deployment.servers);
  }
}

async function measureRelease(
  start: () => Promise<Deployment>,
  ...otherScripts: string[]
): ReturnType<typeof runChaos> {
  const released = await Project.fromTarball(RELEASE_TARBALL);

  try {
    await released.copy(SCRIPT);
    return await measure([...otherScripts, join(released.folder, SCRIPT)], start);
  } finally {
    await released.remove();
  }
}

it.concurrent.each(Object.entries(DEPLOYMENTS))(
  'restarts give no key a second holder on %s',
  async (name, start) => {
    const [present, released] = await Promise.all([measure([SCRIPT], start), IS_FULL_RUN && measureRelease(start)]);
    if (released) printNote(`Restarts on ${name}: ${JSON.stringify({ present, released })}`);
    expect(present).toMatchObject({ overlaps: 0, lostUpdates: 0, fallenTokens: 0 });
  },
  600_000,
);

if (IS_FULL_RUN) {
  it.concurrent.each(Object.entries(DEPLOYMENTS))(
    'restarts give no key a second holder on %s that the last release shares',
    async (name, start) => {
      const mixed = await measureRelease(start, SCRIPT);
      printNote(`Restarts on ${name}: ${JSON.stringify({ mixed })}`);
      expect(mixed).toMatchObject({ overlaps: 0, lostUpdates: 0, fallenTokens: 0 });
    },
    600_000,
  );
}
