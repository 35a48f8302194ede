import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { allowWarnings } from '../allow-warnings.js';
import { freePorts } from '../free-ports.js';
import { PROGRAMS } from '../servers/debian-programs.mjs';
import { download } from '../servers/downloads.mjs';
import { JAVA_OPTIONS } from '../servers/java-options.js';
import { type Broker, startProgram } from './broker.js';

const CONFIG = 'server.properties';

/** Starts a single Kafka node in KRaft mode. Debian has no Kafka, so its JAR files come from Maven Central. */
export async function startKafka(): Promise<Broker> {
  // KafkaJS 2.2 sets a timer to minus the current time, which Node reports.
  allowWarnings(/^TimeoutNegativeWarning -\d{13} /);
  const jars = await download('kafka');
  const [controllerPort = 0] = await freePorts(1);
  const java = [...JAVA_OPTIONS, '-Xmx512m', '-cp', join(jars, '*')];
  const server = await startProgram({
    ...PROGRAMS.java,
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
