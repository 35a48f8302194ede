import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { freePorts } from '../free-ports.js';
import { PROGRAMS } from './debian-programs.mjs';
import { download, getDownloadFolder, isDownloaded } from './downloads.mjs';
import { JAVA_OPTIONS } from './java-options.js';
import { findOrInstall } from './programs.js';
import type { PrepareContext, ServerDefinition } from './server-definition.js';

const JARS = getDownloadFolder('cassandra');
const CONFIG = 'cassandra.yaml';
const LOG_CONFIG = 'logback.xml';

/** The keyspace in the URL of every test server. */
export const KEYSPACE = 'locked';

/** The internals of the JDK that Cassandra uses. Java 17 denies access to them by default. */
const OPENED_PACKAGES = [
  ...['java.io', 'java.lang', 'java.lang.reflect', 'java.math', 'java.net', 'java.nio', 'java.util'],
  ...['java.util.concurrent', 'java.util.concurrent.atomic', 'jdk.internal.misc', 'jdk.internal.ref', 'sun.nio.ch'],
].map((name) => `--add-opens=java.base/${name}=ALL-UNNAMED`);

const PROPERTIES = {
  'cassandra-foreground': 'yes',
  'cassandra.skip_wait_for_gossip_to_settle': 0,
  'cassandra.ring_delay_ms': 1_000,
  'cassandra.superuser_setup_delay_ms': 0,
  // Without `cassandra.jmx.local.port`, the node opens no JMX port, so its MBeans are useless.
  'org.apache.cassandra.disable_mbean_registration': true,
  'logback.configurationFile': LOG_CONFIG,
};

const SMALL_NODE = {
  cluster_name: 'nestjs-locked',
  partitioner: 'org.apache.cassandra.dht.Murmur3Partitioner',
  endpoint_snitch: 'SimpleSnitch',
  num_tokens: 1,
  auto_bootstrap: false,
  auto_snapshot: false,
  // Cassandra's default. A write survives a kill of the process, because the commit log is a memory-mapped file.
  commitlog_sync: 'periodic',
  commitlog_sync_period: '10000ms',
  commitlog_segment_size: '8MiB',
  commitlog_total_space: '64MiB',
  concurrent_compactors: 1,
};

/** Prints warnings, and the line that shows that the node is ready. */
const LOGGING = `<configuration>
  <appender name="out" class="ch.qos.logback.core.ConsoleAppender">
    <encoder><pattern>%level %logger{0} %msg%n</pattern></encoder>
  </appender>
  <logger name="org.apache.cassandra.service.CassandraDaemon" level="INFO" />
  <root level="WARN"><appender-ref ref="out" /></root>
</configuration>`;

/** The place of a node in a cluster. All nodes use the same ports, because the driver assumes that they do. */
export interface ClusterMember {
  readonly address: string;
  /** The addresses of all nodes. */
  readonly seeds: readonly string[];
  /** The start of the node's token range. */
  readonly token: bigint;
  readonly clientPort: number;
  readonly storagePort: number;
}

export interface NodeOptions {
  /** Additional cassandra.yaml settings. */
  readonly settings?: Readonly<Record<string, unknown>>;
  readonly member?: ClusterMember;
}

/** Returns the definition of one node. Debian has no Cassandra, so its JAR files come from Maven Central. */
export function createCassandraDefinition(options: NodeOptions = {}): ServerDefinition {
  return {
    variable: 'LOCKED_CASSANDRA_URL',
    ...PROGRAMS['java-17'],
    containerPort: 9042,
    ready: /Startup complete/,
    prepare: (context) => prepare(context, options),
    arguments: (_, folder) => [
      ...JAVA_OPTIONS,
      ...['-Xms512m', '-Xmx512m', '-XX:+UseSerialGC', '-XX:-UsePerfData', ...OPENED_PACKAGES],
      ...Object.entries(PROPERTIES).map(([name, value]) => `-D${name}=${value}`),
      ...[`-Dcassandra.config=file://${join(folder, CONFIG)}`, `-Dcassandra.storagedir=${folder}`],
      ...[`-javaagent:${join(JARS, 'jamm-0.4.0.jar')}`, '-cp', join(JARS, '*')],
      'org.apache.cassandra.service.CassandraDaemon',
    ],
    // A cluster creates its keyspace when all nodes are up, and a node with a login needs credentials for that.
    ...(!options.member && !options.settings?.['authenticator'] && { started: createDefaultKeyspace }),
    url: (port) => `cassandra://127.0.0.1:${port}/${KEYSPACE}`,
  };
}

async function createDefaultKeyspace(_: string, port: number): Promise<void> {
  // Imported here, so that the specs of other servers do not load the driver.
  const { createKeyspace, withCassandra } = await import('../clients/with-cassandra.js');
  await withCassandra(`cassandra://127.0.0.1:${port}`, (client) => createKeyspace(client, KEYSPACE, 1));
}

async function prepare(context: PrepareContext, { settings, member }: NodeOptions): Promise<void> {
  if (existsSync(join(context.folder, CONFIG))) return;
  await downloadJars();
  const { address, seeds, token, clientPort, storagePort } = member ?? (await singleNode(context.port));
  const config = {
    ...SMALL_NODE,
    ...{ listen_address: address, storage_port: storagePort, rpc_address: address, native_transport_port: clientPort },
    seed_provider: [
      { class_name: 'org.apache.cassandra.locator.SimpleSeedProvider', parameters: [{ seeds: seeds.join(',') }] },
    ],
    initial_token: String(token),
    ...settings,
  };
  // JSON is valid YAML.
  await context.write(CONFIG, JSON.stringify(config, undefined, 2));
  await context.write(LOG_CONFIG, LOGGING);
}

async function singleNode(clientPort: number): Promise<ClusterMember> {
  const [storagePort = 0] = await freePorts(1);
  return { address: '127.0.0.1', seeds: ['127.0.0.1'], token: 0n, clientPort, storagePort };
}

export async function downloadJars(): Promise<void> {
  if (!isDownloaded('cassandra')) await findOrInstall(PROGRAMS.maven, process.env);
  await download('cassandra');
}
