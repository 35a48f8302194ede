export const WAIT = 'wait p99 ms';
export const LIMIT = 'limit p99 ms';

export interface LoadBackend {
  /** The first word of the benchmarks' names. */
  readonly prefix: string;
  readonly label: string;
  /** The case with which nestjs-locked is compared. */
  readonly peer: string;
  readonly peerLabel: string;
  /** The requests per second that the tables of the performance page show. */
  readonly rates: readonly number[];
}

export const LOAD_BACKENDS: readonly LoadBackend[] = [
  { prefix: 'redis', label: 'Redis', peer: 'raw SET NX PX', peerLabel: '`SET NX` every 1 ms', rates: [120] },
  { prefix: 'postgres', label: 'PostgreSQL', peer: 'pg_advisory_lock', peerLabel: 'advisory lock', rates: [120] },
  { prefix: 'mariadb', label: 'MariaDB', peer: 'GET_LOCK', peerLabel: '`GET_LOCK`', rates: [120] },
  {
    ...{ prefix: 'mongodb', label: 'MongoDB', rates: [30, 60, 120] },
    ...{ peer: 'bare lock with polling', peerLabel: 'retried insert' },
  },
];

export function getLoadBenchmark({ prefix }: LoadBackend, rate: number): string {
  return `${prefix}-load-${String(rate)}`;
}
