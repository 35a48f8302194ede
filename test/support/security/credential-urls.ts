import { SECRETS } from './canary.js';

/** The ports that the URLs point to. Each has either a server that rejects the credentials, or no listener. */
export interface Ports {
  readonly redis: number;
  readonly postgres: number;
  readonly mariadb: number;
  readonly zookeeper: number;
}

type UrlBuilder = (ports: Ports) => string;

const plain = SECRETS.plain;
const encoded = encodeURIComponent(SECRETS.special);
const raw = SECRETS.special;
const unencoded = SECRETS.unencoded;

/** Valid URLs, which lead to a connection attempt. */
export const WELL_FORMED: readonly UrlBuilder[] = [
  ...(['redis', 'rediss', 'redis+cluster', 'rediss+cluster'] as const).flatMap((scheme): UrlBuilder[] => [
    ({ redis }) => `${scheme}://alice:${plain}@127.0.0.1:${redis}`,
    ({ redis }) => `${scheme}://:${encoded}@localhost:${redis}`,
  ]),
  ({ redis }) => `redis://alice:${plain}@127.0.0.1:${redis}/3`,
  ({ redis }) => `redis://alice:${plain}@[::1]:${redis}`,
  ({ redis }) => `REDIS://${plain}:${plain}@127.0.0.1:${redis}`,
  ({ redis }) => `redis+sentinel://alice:${plain}@127.0.0.1:${redis},localhost:${redis}/shop`,
  ({ redis }) => `rediss+sentinel://alice:${encoded}@127.0.0.1:${redis}/shop/2`,
  ...(['postgres', 'postgresql'] as const).flatMap((scheme): UrlBuilder[] => [
    ({ postgres }) => `${scheme}://locker:${plain}@127.0.0.1:${postgres}/locked`,
    ({ postgres }) => `${scheme}://locker:${encoded}@localhost:${postgres}/locked?poolSize=2`,
  ]),
  ({ postgres }) => `postgres://locker:${plain}@127.0.0.1:${postgres}/locked?sslmode=require`,
  ({ postgres }) => `postgres://locker:${plain}@127.0.0.1:${postgres}/locked?sslmode=no-verify`,
  ({ postgres }) => `postgres://locker:${plain}@/locked?host=127.0.0.1&port=${postgres}`,
  ({ postgres }) => `postgres://${plain}:${plain}@[::1]:${postgres}/locked?createTable=true`,
  ({ postgres }) => {
    const listen = encodeURIComponent(`postgres://locker:${encoded}@127.0.0.1:${postgres}/locked`);
    return `postgres://locker:${plain}@127.0.0.1:${postgres}/locked?listen=${listen}`;
  },
  ...(['mysql', 'mariadb'] as const).flatMap((scheme): UrlBuilder[] => [
    ({ mariadb }) => `${scheme}://locker:${plain}@127.0.0.1:${mariadb}/locked`,
    ({ mariadb }) => `${scheme}://locker:${encoded}@localhost:${mariadb}/locked`,
    ({ mariadb }) => `${scheme}://locker:${plain}@localhost:${mariadb}/locked?sslmode=require`,
  ]),
  ({ zookeeper }) => `zookeeper://alice:${plain}@127.0.0.1:${zookeeper}`,
  ({ zookeeper }) => `zookeeper://alice:${encoded}@127.0.0.1:${zookeeper},localhost:${zookeeper}?session=4s`,
];

/**
 * URLs that are rejected during parsing. Most contain a typical mistake, such as a password that is not
 * percent-encoded.
 */
export const MALFORMED: readonly string[] = [
  ...['redis', 'rediss', 'redis+sentinel', 'redis+cluster'].flatMap((scheme) => [
    `${scheme}://alice:${raw}@127.0.0.1:6379/shop`,
    `${scheme}://alice:${unencoded}@127.0.0.1:6379`,
    `${scheme}://alice:${plain}@127.0.0.1:99999/shop`,
    `${scheme}://127.0.0.1:6379/0?password=${plain}`,
    `${scheme}://alice:%ZZ${plain}@127.0.0.1/1`,
  ]),
  ...[`redis://alice:${plain}@one,two`, `redis://alice:${plain}@h/x`, `redis+sentinel://u:${plain}@h`],
  ...['postgres', 'postgresql', 'mysql', 'mariadb'].flatMap((scheme) => [
    `${scheme}://locker:${raw}@127.0.0.1/locked`,
    `${scheme}://locker:1/${unencoded}@127.0.0.1/locked`,
    `${scheme}://locker:${unencoded}@127.0.0.1/locked`,
    `${scheme}://locker:x@${plain}/${plain}@127.0.0.1`,
    `${scheme}://locker:1/x?${plain}@127.0.0.1/locked`,
    `${scheme}://locker:1/x?${plain}%40127.0.0.1/locked`,
    `${scheme}://locker:1/x?table=a&${plain}=1@127.0.0.1/locked`,
    `${scheme}://locker:${plain}@127.0.0.1:99999/locked`,
    `${scheme}://locker:${plain}@127.0.0.1/a/b`,
    `${scheme}://locker:${plain}@127.0.0.1/locked#x`,
    `${scheme}://127.0.0.1:${plain}/locked`,
    `${scheme}://locker:%ZZ${plain}@127.0.0.1/locked`,
    `${scheme}://127.0.0.1/locked?password=${plain}`,
    `${scheme}://127.0.0.1/locked?sslmode=${plain}`,
    `${scheme}://127.0.0.1/locked?sslcert=${plain}`,
    `${scheme}://127.0.0.1/locked?sslaccept=${plain}`,
    `${scheme}://alice:${plain}@/locked`,
    `${scheme}://127.0.0.1/locked?poolSize=${plain}`,
    `${scheme}://127.0.0.1/locked?listen=${plain}`,
    `${scheme}://127.0.0.1/locked?table=${encoded}`,
  ]),
  ...[
    `zookeeper://alice:${raw}@127.0.0.1`,
    `zookeeper://alice:${unencoded}@127.0.0.1`,
    `zookeeper://alice:1/x?${plain}@127.0.0.1`,
    `zookeeper://alice:1/x?${plain}%40127.0.0.1`,
    `zookeeper://alice:1/x?session=${plain}@127.0.0.1`,
    `zookeeper://${plain}@127.0.0.1`,
    `zookeeper://alice:${plain}@127.0.0.1:99999`,
    `zookeeper://alice:${plain}@127.0.0.1/a//b`,
    `zookeeper://127.0.0.1?password=${plain}`,
    `zookeeper://alice:%ZZ${plain}@127.0.0.1`,
  ],
  ...[`sqlite:./locks.db?key=${plain}`, `sqlite://alice:${plain}@host/locks.db`, `sqlite:%ZZ${plain}`],
  ...[`memory:?password=${plain}`, `couchdb://alice:${plain}@127.0.0.1/locked`, `alice:${plain}@127.0.0.1`],
  ...[`://alice:${plain}@127.0.0.1`, `redis ://:${plain}@127.0.0.1`, plain],
];
