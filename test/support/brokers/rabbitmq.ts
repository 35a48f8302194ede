import { delimiter, join } from 'node:path';
import { freePorts } from '../free-ports.js';
import { PROGRAMS } from '../servers/debian-programs.mjs';
import { download, getDownloadFolder } from '../servers/downloads.mjs';
import { findRabbitMqServer } from '../servers/installations.mjs';
import { type Broker, startProgram } from './broker.js';

const CONDA_FOLDER = getDownloadFolder('rabbitmq-4');

/**
 * Starts RabbitMQ with its own Erlang port mapper. Erlang would otherwise leave one running on all interfaces.
 *
 * @param source conda-forge has RabbitMQ 4.2, whose quorum queues have a default delivery limit and count every requeue
 */
export async function startRabbitMq(source: 'debian' | 'conda-forge' = 'debian'): Promise<Broker> {
  const isConda = source === 'conda-forge';
  if (isConda) await download('rabbitmq-4');
  const portMapper = await startProgram({
    ...PROGRAMS.rabbitmq,
    ready: /entering the main select/,
    arguments: (port) => ['-d', '-d', '-address', '127.0.0.1', '-port', String(port)],
  });
  try {
    const [distributionPort = 0] = await freePorts(1);
    const server = await startProgram({
      program: 'env',
      packages: PROGRAMS.rabbitmq.packages,
      ready: /Server startup complete/,
      async prepare({ port, write }) {
        await write('rabbitmq.conf', `listeners.tcp.default = 127.0.0.1:${port}\n`);
        await write('plugins', '[].\n');
      },
      arguments: (_port, folder) => [
        ...Object.entries({
          HOME: folder,
          ...(isConda && { PATH: [join(CONDA_FOLDER, 'bin'), process.env['PATH']].join(delimiter) }),
          ERL_EPMD_ADDRESS: '127.0.0.1',
          ERL_EPMD_PORT: portMapper.port,
          RABBITMQ_CONF_ENV_FILE: join(folder, 'none'),
          RABBITMQ_CONFIG_FILE: join(folder, 'rabbitmq.conf'),
          RABBITMQ_DIST_PORT: distributionPort,
          RABBITMQ_ENABLED_PLUGINS_FILE: join(folder, 'plugins'),
          RABBITMQ_LOG_BASE: folder,
          RABBITMQ_LOGS: '-',
          RABBITMQ_MNESIA_BASE: join(folder, 'data'),
          RABBITMQ_NODENAME: 'rabbit@localhost',
          RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS: '+S 1 -kernel inet_dist_use_interface {127,0,0,1}',
          // Makes the script replace itself with the Erlang VM, so that killing it stops the broker.
          RUNNING_UNDER_SYSTEMD: 'true',
        }).map(([name, value]) => `${name}=${value}`),
        isConda ? join(CONDA_FOLDER, 'lib/rabbitmq/sbin/rabbitmq-server') : findRabbitMqServer(process.env)!,
      ],
    });
    return { url: `amqp://127.0.0.1:${server.port}`, stop: () => server.stop().then(() => portMapper.stop()) };
  } catch (error) {
    await portMapper.stop();
    throw error;
  }
}
