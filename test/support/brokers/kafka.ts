import { randomBytes } from 'node:crypto';
import { existsSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { execa } from 'execa';
import { freePorts } from '../../../sample-app/demos/flash-sale/free-ports.js';
import { JAVA_OPTIONS } from '../servers/java-options.js';
import { findOrInstall } from '../servers/programs.js';
import { type Broker, startProgram } from './broker.js';
import { printNote } from '../print-note.js';

const JARS = resolve('node_modules/.cache/kafka');
const CONFIG = 'server.properties';

/** Starts a single Kafka node in KRaft mode. Debian has no Kafka, so its JAR files come from Maven Central. */
export async function startKafka(): Promise<Broker> {
  await downloadJars();
  const [controllerPort = 0] = await freePorts(1);
  const java = [...JAVA_OPTIONS, '-Xmx512m', '-cp', join(JARS, '*')];
  const server = await startProgram({
    program: 'java',
    packages: ['default-jre-headless'],
    ready: /Kafka Server started/,
    async prepare({ program, port, folder, write, run }) {
      const settings = {
        'process.roles': 'broker,controller',
        'node.id': 1,
        'controller.quorum.voters': `1@127.0.0.1:${controllerPort}`,
        'controller.listener.names': 'CONTROLLER',
        listeners: `PLAINTEXT://127.0.0.1:${port},CONTROLLER://127.0.0.1:${controllerPort}`,
        'log.dirs': join(folder, 'data'),
        'offsets.topic.replication.factor': 1,
        'offsets.topic.num.partitions': 1,
        'group.initial.rebalance.delay.ms': 0,
        'log.cleaner.enable': false,
      };
      await write(
        CONFIG,
        Object.entries(settings)
          .map(([name, value]) => `${name}=${value}\n`)
          .join(''),
      );
      const clusterId = `--cluster-id=${randomBytes(16).toString('base64url')}`;
      await run(program, [...java, 'kafka.tools.StorageTool', 'format', '--config', CONFIG, clusterId]);
    },
    arguments: () => [...java, 'kafka.Kafka', CONFIG],
  });
  return { url: `127.0.0.1:${server.port}`, stop: () => server.stop() };
}

async function downloadJars(): Promise<void> {
  const stamp = join(JARS, 'complete');
  if (existsSync(stamp)) return;
  const maven = await findOrInstall({ program: 'mvn', packages: ['maven'] }, process.env);
  if (!maven) throw new Error('This test needs Maven to download Kafka (Debian: apt-get install maven).');
  printNote('Downloading Kafka with Maven …');
  const pom = resolve('test/support/brokers/kafka.pom.xml');
  await execa(maven, ['-q', '-B', '-f', pom, 'dependency:copy-dependencies', `-DoutputDirectory=${JARS}`]);
  writeFileSync(stamp, '');
}
