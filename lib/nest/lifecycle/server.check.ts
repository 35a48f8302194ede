import { warnAboutMissingInternal } from './missing-internal.js';

/** The members of a NestJS server that tell whether this package must track its messages. */
interface Server {
  readonly transportId?: unknown;
  readonly noAck?: unknown;
  readonly options?: {
    readonly noAck?: unknown;
    readonly run?: { readonly autoCommit?: boolean };
    readonly subscribe?: { readonly fromBeginning?: boolean };
  };
}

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
