// Startup checks of a microservice's server. The tracking of Kafka and RabbitMQ messages (in the folder `messages`)
// patches members of the server that are not public API, so a new version of NestJS may lack them.

import { logWarning } from '../../service/log-warning.js';
import { warnAboutMissingInternal } from '../missing-internal.js';

/** The members of a NestJS server that the checks read. */
interface Server {
  readonly transportId?: unknown;
  readonly noAck?: unknown;
  readonly options?: {
    readonly gracefulShutdown?: unknown;
    readonly noAck?: unknown;
    readonly run?: { readonly autoCommit?: boolean };
    readonly subscribe?: { readonly fromBeginning?: boolean };
  };
}

/** `Transport.GRPC` */
const GRPC_TRANSPORT_ID = 4;

const BROKERS = [
  {
    name: 'ServerKafka',
    /** `Transport.KAFKA` */
    transportId: 6,
    members: ['groupId', 'brokers', 'client', 'consumer', 'handleMessage'],
    needsTracking: ({ options }: Server) => !options?.subscribe?.fromBeginning && options?.run?.autoCommit !== false,
    consequence:
      'Messages that wait for a lock can be skipped on a partition without a committed offset. Set `subscribe: { fromBeginning: true }` in the options of the transport.',
  },
  {
    name: 'ServerRMQ',
    /** `Transport.RMQ` */
    transportId: 5,
    members: ['noAck', 'setupChannel', 'close', 'handleMessage', 'handleEvent', 'getHandlerByPattern'],
    needsTracking: (server: Server) => !{ noAck: true, ...server.options, ...server }.noAck,
    consequence:
      'Messages are not returned to RabbitMQ when their lock is busy: they wait in memory, and a dropped one stays unacked.',
  },
];

/** Returns `false` and warns if `server` is a Kafka or RabbitMQ server that lacks a member that its tracking needs. */
export function checkServerInternals(server: Server): boolean {
  const broker = BROKERS.find(
    ({ name, transportId }) => server.transportId === transportId || server.constructor.name === name,
  );
  const missing = broker?.members.find((member) => !(member in server));
  if (!broker || missing === undefined) return true;
  if (broker.needsTracking(server)) warnAboutMissingInternal(`${broker.name}.${missing}`, broker.consequence);
  return false;
}

/**
 * Warns about a gRPC server that cancels its calls at shutdown, unless the application has chosen that. The option exists
 * from NestJS 10.4, but NestJS lists its servers for this check only from 11.1.4.
 */
export function checkGrpcShutdown({ transportId, options }: Server): void {
  if (transportId !== GRPC_TRANSPORT_ID || options?.gracefulShutdown !== undefined) return;
  logWarning(
    'The gRPC server cancels its running calls at shutdown. A client can then get an error for work that was done, and ' +
      'a handler can stop between two locks. Set `gracefulShutdown: true` in the options of the transport, or `false` ' +
      'to accept this. Before @nestjs/microservices 12.6.3, `true` waits for open streams without a limit, so end ' +
      'your streams when the shutdown begins.',
  );
}
