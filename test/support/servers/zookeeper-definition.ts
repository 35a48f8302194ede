import { connect } from 'node:net';
import { join } from 'node:path';
import { pollUntil } from '../timing/poll-until.js';
import { PROGRAMS } from './debian-programs.mjs';
import { findZookeeperClassPath } from './installations.mjs';
import { JAVA_OPTIONS } from './java-options.js';
import type { PrepareContext, ServerDefinition } from './server-definition.js';

const CONFIG = 'zoo.cfg';

/** The server's `tickTime`. The minimum session timeout is two ticks. */
export const TICK_MS = 200;

/** zoo.cfg settings. */
export type ZookeeperConfig = Readonly<Record<string, string>>;

/** Returns the definition of one server. An ensemble member also needs the ensemble's settings and its member ID. */
export function createZookeeperDefinition(config: ZookeeperConfig = {}, member?: number): ServerDefinition {
  return {
    variable: 'LOCKED_ZOOKEEPER_URL',
    ...PROGRAMS.zookeeper,
    containerPort: 2181,
    // The server prints nothing after this line, so `started` polls until it serves requests.
    ready: /SLF4J/,
    prepare: (context) => prepare(context, config, member),
    arguments: (_, folder) => [
      ...JAVA_OPTIONS,
      ...['-Xms64m', '-Xmx256m', '-XX:+UseSerialGC', '-XX:-UsePerfData', '-Dzookeeper.jmx.log4j.disable=true'],
      // By default, election notifications are resent after up to a minute, so one lost message could stall an election
      // that long.
      '-Dzookeeper.fastleader.maxNotificationInterval=500',
      ...['-Dzookeeper.preAllocSize=1024', '-Dznode.container.checkIntervalMs=1000'],
      ...['-cp', findZookeeperClassPath(process.env)!],
      ...['org.apache.zookeeper.server.quorum.QuorumPeerMain', join(folder, CONFIG)],
    ],
    started: async (_, port) => {
      await pollUntil(`ZooKeeper serves requests on port ${port}`, async () =>
        (await sendFourLetterCommand(port, 'srvr')).includes('Mode'),
      );
    },
    url: (port) => `zookeeper://127.0.0.1:${port}`,
  };
}

async function prepare(
  { port, folder, write }: PrepareContext,
  config: ZookeeperConfig,
  member?: number,
): Promise<void> {
  const settings: ZookeeperConfig = {
    tickTime: String(TICK_MS),
    dataDir: folder,
    clientPort: String(port),
    clientPortAddress: '127.0.0.1',
    'admin.enableServer': 'false',
    '4lw.commands.whitelist': '*',
    maxClientCnxns: '0',
    maxSessionTimeout: '60000',
    // Tests only kill processes. They do not simulate a power loss, so no fsync is needed.
    forceSync: 'no',
    ...config,
  };
  const lines = Object.entries(settings).map(([name, value]) => `${name}=${value}`);
  await write(CONFIG, `${lines.join('\n')}\n`);
  if (member !== undefined) await write('myid', String(member));
}

/** Sends a four-letter command and returns the reply, or an empty string if no server is listening. */
export function sendFourLetterCommand(
  port: number,
  command: 'srvr' | 'cons' | 'dump' | 'wchs' | 'mntr',
): Promise<string> {
  return new Promise((resolve) => {
    let reply = '';
    const socket = connect(port, '127.0.0.1').setEncoding('utf8').setTimeout(2_000);
    socket.on('connect', () => socket.end(command));
    socket.on('data', (chunk: string) => (reply += chunk));
    socket.on('timeout', () => socket.destroy());
    socket.on('error', () => undefined);
    socket.on('close', () => resolve(reply));
  });
}
